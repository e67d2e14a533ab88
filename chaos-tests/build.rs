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
    compile_preload("preload/slow_sync.rs")?;
    compile_preload("preload/wall_clock.rs")
}

/// Compiles a library that the lab preloads into nodes.
fn compile_preload(source: &str) -> Result<(), Box<dyn std::error::Error>> {
    println!("cargo::rerun-if-changed={source}");
    let status = std::process::Command::new(std::env::var("RUSTC")?)
        .args([
            source,
            "--edition=2024",
            "--crate-type=cdylib",
            "-Cstrip=symbols",
        ])
        .args(["--out-dir", &std::env::var("OUT_DIR")?])
        .status()?;
    if !status.success() {
        return Err(format!("cannot compile {source}").into());
    }
    Ok(())
}
