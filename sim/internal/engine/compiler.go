package engine

// Compiler settings.
const (
	noDebugData = "-dwarf=false"
	noInlining  = "-l"
)

const modulePath = "github.com/moldau/moldau/"

// nativeCompilerFlags returns the -gcflags of a native guest.
//
// Every package imports the patched runtime, so a guest shares nothing with other builds. Inlining
// takes two fifths of the compiler's time, and debugger data an eighth. The guest therefore inlines
// only where runs spend their time, and has debugger data only where their bugs can be.
func nativeCompilerFlags() (flags []string) {
	// The last pattern that matches a package decides.
	set := func(settings string, patterns ...string) {
		for _, pattern := range patterns {
			flags = append(flags, "-gcflags="+pattern+"="+settings)
		}
	}
	set(noDebugData+" "+noInlining, "all")
	set(noDebugData, "std", "github.com/klauspost/compress/...", "github.com/pierrec/lz4/...")
	set(noDebugData+" "+noInlining, "net/...", "vendor/...", "crypto/tls", "crypto/x509", "text/...", "html/...", "encoding/xml")
	set("", "runtime", "sync", modulePath+"...", "github.com/twmb/franz-go/...", "github.com/hashicorp/raft")
	for _, dir := range []string{"balancer", "connect", "mirror", "registry", "rest", "serde", "internal/service", "sql", "streams"} {
		set(noInlining, modulePath+dir+"/...")
	}
	return flags
}
