//! Compiles the two protocols that the benchmark speaks, its clients only.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    for (file, dir) in [
        ("proto/etcd.proto", "proto"),
        ("../raft/proto/peer.proto", "../raft/proto"),
    ] {
        println!("cargo::rerun-if-changed={file}");
        tonic_prost_build::configure()
            .build_server(false)
            .bytes(".")
            .emit_rerun_if_changed(false)
            .compile_fds(protox::compile([file], [dir])?)?;
    }
    compile_preload()
}

/// Compiles the library that the lab preloads into nodes with a slow disk.
fn compile_preload() -> Result<(), Box<dyn std::error::Error>> {
    const SOURCE: &str = "preload/slow_sync.rs";
    println!("cargo::rerun-if-changed={SOURCE}");
    let status = std::process::Command::new(std::env::var("RUSTC")?)
        .args([
            SOURCE,
            "--edition=2024",
            "--crate-type=cdylib",
            "-Cstrip=symbols",
        ])
        .args(["--out-dir", &std::env::var("OUT_DIR")?])
        .status()?;
    if !status.success() {
        return Err(format!("cannot compile {SOURCE}").into());
    }
    Ok(())
}
