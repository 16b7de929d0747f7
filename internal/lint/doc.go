// Package lint enforces the repository's architectural rules. Run it with `go test ./internal/lint`
// or `make lint`. It parses and type-checks the source, and is not part of the binary.
//
//	imports.go     which packages may import which, with a reason for each restriction
//	purity.go      what pure packages must not use
//	directio.go    direct use of the clock, network and disk
//	locks.go       mutexes held across blocking calls (waits.go finds those calls)
//	globals.go     package-level state and init functions
//	syncs.go       each sync documents its guarantee and has a test
//	extensions.go  each private tagged field has a row in the table of protocol extensions
//	docs.go        package comments
//	deps.go        the modules in a binary, compared with a golden file
//
// Each check has a file in testdata/planted that violates it, and a test that expects a finding for
// each marked line. Otherwise a broken check would pass unnoticed.
package lint
