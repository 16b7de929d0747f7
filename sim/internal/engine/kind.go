package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/moldau/moldau/sim/internal/overlay"
)

// Kind identifies an engine.
type Kind int

// The engines.
const (
	Native Kind = iota + 1
	Wasm
)

func (k Kind) String() string {
	switch k {
	case Native:
		return "native"
	case Wasm:
		return "wasm"
	default:
		return fmt.Sprintf("Kind(%d)", int(k))
	}
}

// CheckName returns an error if name is neither an engine name nor empty.
func CheckName(name string) error {
	switch name {
	case "native", "wasm", "":
		return nil
	}
	return fmt.Errorf("unknown engine %q: must be native or wasm", name)
}

// Choose returns the engine with the given name, "native" or "wasm". If name is empty, Choose
// returns Native if the overlay supports the installed toolchain. Otherwise it returns Wasm and a
// one-line note for the user.
func Choose(name string) (kind Kind, note string, err error) {
	if err := CheckName(name); err != nil {
		return 0, "", err
	}
	if name == "wasm" {
		return Wasm, "", nil
	}
	toolchain, err := installed(context.Background(), "")
	if err != nil {
		return 0, "", err
	}
	_, err = overlay.New(overlay.Native, toolchain)
	switch {
	case err == nil:
		return Native, "", nil
	case name == "" && errors.Is(err, overlay.ErrUnknownToolchain):
		return Wasm, fmt.Sprintf("engine: wasm, as %v", err), nil
	default:
		return 0, "", err
	}
}
