package overlay

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// wazeroPatches remove the bounds check from each access to a guest's memory. The allocator must
// reserve 8 GiB plus one page of address space. No instruction can reach further, and the part that
// the guest does not own is inaccessible. The checks make up more than half of the machine code,
// which then does not fit in CPU caches.
//
// Instead, the head of each loop checks that the memory is not empty. (Go compiles functions that
// make calls into loops.) A spinning guest stops there after its memory is revoked.
var wazeroPatches = [...]patch{
	{"internal/engine/wazevo/frontend/lower.go", "no bounds check on each memory access",
		"	exitIfNZ := builder.AllocateInstruction()\n	exitIfNZ.AsExitIfTrueWithCode(c.execCtxPtrValue, cmp.Return(), wazevoapi.ExitCodeMemoryOutOfBounds)\n	builder.InsertInstruction(exitIfNZ)\n\n	// Load the value from memBase + extBaseAddr.\n",
		""},
	{"internal/engine/wazevo/frontend/lower.go", "a loop traps if the memory is empty",
		"		c.switchTo(originalLen, loopHeader)\n",
		"		c.switchTo(originalLen, loopHeader)\n		c.simLoop()\n"},
}

// wazeroSource is the code that the patches call.
const wazeroSource = `package frontend

import (
	"github.com/tetratelabs/wazero/internal/engine/wazevo/ssa"
	"github.com/tetratelabs/wazero/internal/engine/wazevo/wazevoapi"
)

// simLoop ends a guest whose memory is shorter than a page.
func (c *Compiler) simLoop() {
	if !c.needMemory {
		return
	}
	b := c.ssaBuilder
	length, page := c.getMemoryLenValue(true), b.AllocateInstruction().AsIconst64(1<<16).Insert(b).Return()
	short := b.AllocateInstruction()
	short.AsIcmp(length, page, ssa.IntegerCmpCondUnsignedLessThan)
	b.InsertInstruction(short)
	exit := b.AllocateInstruction()
	exit.AsExitIfTrueWithCode(c.execCtxPtrValue, short.Return(), wazevoapi.ExitCodeMemoryOutOfBounds)
	b.InsertInstruction(exit)
}
`

// Wazero generates the overlay for a binary that runs guests with wazero, whose module is in
// source. The go command does not let an overlay change files in the module cache. The overlay
// therefore puts all of wazero at dir, a path that has no files. It also replaces the go.mod file
// at goMod with goModText, which must redirect wazero to dir. The directories must exist.
func Wazero(source, dir, goMod, goModText string) (*Overlay, error) {
	patched, err := apply("overlay for "+source, source, wazeroPatches[:])
	if err != nil {
		return nil, err
	}
	patched["internal/engine/wazevo/frontend/moldau_loop.go"] = wazeroSource
	files := map[string]string{goMod: goModText}
	err = fs.WalkDir(os.DirFS(source), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && entry.Name() == "testdata" {
			return fs.SkipDir
		}
		built := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, ".s") || name == "go.mod"
		if entry.IsDir() || !built {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(source, filepath.FromSlash(name)))
		files[filepath.Join(dir, filepath.FromSlash(name))] = string(text)
		return err
	})
	for name, text := range patched {
		files[filepath.Join(dir, filepath.FromSlash(name))] = text
	}
	return &Overlay{Hash: hash(files), Files: files}, err
}
