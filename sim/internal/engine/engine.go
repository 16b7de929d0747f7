package engine

// Config specifies what to build and where.
type Config struct {
	Engine  Kind
	Package string   // import path or ./path of the guest's main package
	Dir     string   // module directory, in which the go command runs
	Out     string   // output directory; "" means out/sim-build in Dir
	Cover   []string // package patterns to instrument for coverage; empty for none
	Tags    []string // additional build tags
	// Layout seeds a random order of the binary's functions. 0 keeps the linker's order.
	Layout int
	// Replace overrides the contents of files in the module. Keys are slash-separated paths
	// relative to Dir.
	Replace map[string][]byte
}

// Guest is a binary that was built for an engine. The caller must close a Guest after running it.
type Guest struct {
	Engine      Kind
	Hash        string // hash of the binary, in hexadecimal
	OverlayHash string // hash of the runtime patches, in hexadecimal
	GoVersion   string // as reported by the go command
	Path        string // an ELF file or a wasm module

	worker string // path of the binary that runs a wasm module
	cache  string // directory for compiled wasm modules

	workers workers
}
