//! The command `diskeyval`.

fn main() -> std::process::ExitCode {
    diskeyval::main()
}
