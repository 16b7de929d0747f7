package logdir

import (
	"errors"
	"time"

	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/base/life"
)

// files wraps the log directory's file system so that running out of file descriptors does not take
// the log directory offline. It closes idle files and retries the call. If that fails too, appends,
// reads and new journal blocks are rejected (they use Dir.files). All other work cannot be left
// half done and waits for a descriptor (it uses Config.FS).
type files struct {
	vfs.FS // the underlying file system
	d      *Dir
	waits  bool
}

// filesRetry is the pause between two attempts to get a descriptor.
const filesRetry = 100 * time.Millisecond

// retryOnNoFiles makes a call that needs a descriptor, and retries it as described for the type
// files.
func (d *Dir) retryOnNoFiles(waits bool, call func() error) error {
	err := call()
	for again := true; again && errors.Is(err, vfs.ErrNoFiles); again = waits && err != nil && d.pause(filesRetry) {
		if d.noFiles.noteFailure(d.cfg.Clock.Mono()) {
			d.cfg.Events.Emit(NoFiles{Dir: d.cfg.Path, Err: err})
		}
		_ = d.handles.CloseIdle() // the error is irrelevant: acknowledged bytes were synced while the files were in use
		err = call()
	}
	return err
}

// admitPin returns an error if p may not keep a file open. A partition that has one may always roll,
// because the roll closes that file.
func (d *Dir) admitPin(p *Partition) error {
	segs := p.segments()
	if d.cfg.CheckFiles == nil || segs[len(segs)-1].pin != nil {
		return nil
	}
	return d.retryOnNoFiles(false, d.cfg.CheckFiles)
}

// pause sleeps and returns true. While the log directory is being opened or closed it immediately
// returns false, so that the call fails with its error.
func (d *Dir) pause(how time.Duration) bool {
	d.mu.Lock()
	closing := d.closing
	d.mu.Unlock()
	if closing || !d.recoveryDone {
		return false
	}
	t := d.cfg.Clock.NewTimer(how)
	defer t.Stop()
	life.Receive(d.cfg.Life, t.C())
	return true
}

func (f *files) open(open func(string) (vfs.File, error), name string) (file vfs.File, err error) {
	err = f.d.retryOnNoFiles(f.waits, func() (err error) { file, err = open(name); return err })
	return file, err
}

// Create implements vfs.FS.
func (f *files) Create(name string) (vfs.File, error) { return f.open(f.FS.Create, name) }

// Open implements vfs.FS.
func (f *files) Open(name string) (vfs.File, error) { return f.open(f.FS.Open, name) }

// OpenRead implements vfs.FS.
func (f *files) OpenRead(name string) (vfs.File, error) { return f.open(f.FS.OpenRead, name) }

// List implements vfs.FS.
func (f *files) List(dir string) (list []vfs.Info, err error) {
	err = f.d.retryOnNoFiles(f.waits, func() (err error) { list, err = f.FS.List(dir); return err })
	return list, err
}

// RemoveAll implements vfs.FS.
func (f *files) RemoveAll(name string) error {
	return f.d.retryOnNoFiles(f.waits, func() error { return f.FS.RemoveAll(name) })
}
