//! The client alone, for computers that run no node.

fn main() -> std::process::ExitCode {
    muster_cli::main(None)
}
