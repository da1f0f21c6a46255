"""Virtual time for WebAssembly: `instance` runs a module in wasmtime, with our own `wasi`."""
