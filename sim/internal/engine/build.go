package engine

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moldau/moldau/sim/internal/overlay"
)

// workerPackage runs wasm modules.
const workerPackage = "github.com/moldau/moldau/sim/internal/engine/wasmworker"

// hashDigits is the number of hash digits in a file name.
const hashDigits = 16

// Build builds the guest. Unchanged parts are not rebuilt.
func Build(ctx context.Context, c Config) (*Guest, error) {
	if c.Engine != Native && c.Engine != Wasm {
		return nil, fmt.Errorf("unknown engine %v: must be native or wasm", c.Engine)
	}
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return nil, err
	}
	out, err := filepath.Abs(cmp.Or(c.Out, filepath.Join(dir, "out", "sim-build")))
	if err != nil {
		return nil, err
	}
	b := builder{ctx: ctx, dir: dir, out: out}
	if b.toolchain, err = installed(ctx, dir); err != nil {
		return nil, err
	}
	return b.guest(c)
}

// builder holds the state that the steps of one build share.
type builder struct {
	ctx       context.Context
	dir, out  string
	toolchain overlay.Toolchain
}

func (b *builder) guest(c Config) (*Guest, error) {
	kind, env := overlay.RunQueue, []string{"GOOS=wasip1", "GOARCH=wasm"}
	tags := append([]string{"moldau_sim"}, c.Tags...)
	if c.Engine == Native {
		// The heap starts at a fixed address, because addresses affect the iteration order of maps.
		kind, env = overlay.Native, []string{"GOOS=linux", "GOARCH=amd64", "GOAMD64=v1", "GOEXPERIMENT=norandomizedheapbase64"}
		tags = append(tags, "faketime")
	}
	patches, err := overlay.New(kind, b.toolchain)
	if err != nil {
		return nil, err
	}
	if len(c.Replace) > 0 {
		patches = patches.With(b.dir, c.Replace)
	}
	file, err := b.write(patches)
	if err != nil {
		return nil, err
	}
	flags := []string{"-tags", strings.Join(tags, ","), "-overlay", file}
	if c.Engine == Native {
		flags = append(flags, nativeCompilerFlags()...)
	}
	if len(c.Cover) > 0 {
		flags = append(flags, "-cover", "-covermode=atomic", "-coverpkg="+strings.Join(c.Cover, ","))
	}
	if c.Layout != 0 {
		flags = append(flags, fmt.Sprintf("-ldflags=-randlayout=%d", c.Layout))
	}
	g := &Guest{Engine: c.Engine, OverlayHash: patches.Hash, GoVersion: b.toolchain.Version}
	if g.Path, g.Hash, err = b.build(c.Engine.String(), env, flags, c.Package); err != nil {
		return nil, err
	}
	if c.Engine == Wasm {
		g.worker, g.cache, err = b.worker()
	}
	return g, err
}

// worker builds the binary that runs wasm modules. It also returns the cache directory for compiled
// modules.
func (b *builder) worker() (path, cache string, err error) {
	const wazero = "github.com/tetratelabs/wazero"
	stubDir := filepath.Join(b.out, "_wazero") // holds only empty directories
	source, err := b.goOutput("list", "-f", "{{.Module.Dir}}", wazero)
	if err != nil {
		return "", "", err
	}
	goMod, err := b.goOutput("env", "GOMOD")
	if err != nil {
		return "", "", err
	}
	goModText, err := b.goOutput("mod", "edit", "-replace="+wazero+"="+stubDir, "-print")
	if err != nil {
		return "", "", err
	}
	patches, err := overlay.Wazero(source, stubDir, goMod, goModText)
	if err != nil {
		return "", "", err
	}
	for name := range patches.Files {
		// The assembler runs in its package's directory, which an overlay cannot provide.
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			return "", "", err
		}
	}
	file, err := b.write(patches)
	if err != nil {
		return "", "", err
	}
	// Without debugger data, the worker shares the packages that make has compiled.
	path, _, err = b.build("worker", nil, []string{"-overlay", file, "-gcflags=all=" + noDebugData}, workerPackage)
	return path, filepath.Join(b.out, "wazero-"+patches.Hash[:hashDigits]), err
}

// goOutput runs the go command in the build directory and returns its output.
func (b *builder) goOutput(args ...string) (string, error) {
	out, err := goCommand(b.ctx, b.dir, plainEnv, args...)
	return strings.TrimSpace(string(out)), err
}

// plainEnv prevents the caller's environment from affecting the build. GOGC makes the compiler faster.
var plainEnv = []string{"CGO_ENABLED=0", "GOFLAGS=", "GOWORK=off", "GOGC=400"}

// write writes an overlay once and returns its JSON file.
func (b *builder) write(o *overlay.Overlay) (string, error) {
	// The underscore excludes these Go files from ./... patterns in parent directories.
	dir := filepath.Join(b.out, "_overlay-"+o.Hash[:hashDigits])
	if file := filepath.Join(dir, "overlay.json"); exists(file) {
		return file, nil
	}
	return o.Write(dir)
}

// build builds a binary and returns its content-addressed path and its hash. The output
// directory exists, because it has the overlay.
func (b *builder) build(what string, env, flags []string, pkg string) (path, sum string, err error) {
	// Each binary has its own staging path, so the go command can skip it when it is up to date.
	// The binary is then copied to an immutable path.
	key := sha256.Sum256([]byte(strings.Join(append(append([]string{what, pkg}, env...), flags...), "\x00")))
	stage := filepath.Join(b.out, "stage-"+what+"-"+hex.EncodeToString(key[:])[:hashDigits])
	args := append([]string{"build", "-trimpath", "-buildvcs=false", "-o", stage}, flags...)
	if _, err := goCommand(b.ctx, b.dir, append(slices.Clone(plainEnv), env...), append(args, pkg)...); err != nil {
		return "", "", err
	}
	program, err := os.ReadFile(stage)
	if err != nil {
		return "", "", err
	}
	hash := sha256.Sum256(program)
	sum = hex.EncodeToString(hash[:])
	path = filepath.Join(b.out, what+"-"+sum[:hashDigits])
	if exists(path) {
		return path, sum, nil
	}
	return path, sum, writeProgram(path, program)
}

// writeProgram writes an executable file atomically.
func writeProgram(path string, program []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), "new-*")
	if err != nil {
		return err
	}
	_, err = f.Write(program)
	err = errors.Join(err, f.Chmod(0o755), f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}
