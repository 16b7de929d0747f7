// Command wrap writes the test packages of `make dist` around existing binaries, for the tests of those packages:
//
//	wrap REPOSITORY OUT VERSION OS/ARCH=BINARY...
//
// All packages get the licenses of the first binary, so the others can be stand-ins.
package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/moldau/moldau/tools/dist/inventory"
	"github.com/moldau/moldau/tools/dist/wrappers"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "wrap:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) < 4 {
		return errors.New("usage: wrap REPOSITORY OUT VERSION OS/ARCH=BINARY")
	}
	r := wrappers.Release{Root: args[0], Out: args[1], Version: args[2], Date: time.Now(), Log: os.Stdout}
	_, first, _ := strings.Cut(args[3], "=")
	documents, err := inventory.Documents(r.Root, first, r.Version, r.Date)
	if err != nil {
		return err
	}
	var binaries []wrappers.Binary
	for _, arg := range args[3:] {
		target, path, _ := strings.Cut(arg, "=")
		binaries = append(binaries, wrappers.Binary{Target: target, Path: path, Documents: documents})
	}
	return r.Write(binaries)
}
