# Common development tasks. `just verify` does not change the sources; `just fix` does.

# Runs the checks that every change must pass.
verify:
    .ci/run

# Formats the code and applies clippy's automatic fixes.
fix:
    cargo fmt --all
    cargo clippy --workspace --all-targets --fix --allow-dirty --allow-staged

# Runs a complete cluster on this machine; Ctrl-C stops it.
dev *arguments:
    cargo run --release -- dev {{arguments}}

# Runs all tests, or those whose name contains the given word.
test *arguments:
    cargo test --release --workspace {{arguments}}
