package sdktest

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
)

// Freeze suspends the server's main process until Thaw. Its connections stay open. PostgreSQL serves
// each connection in another process, so freeze it with a Proxy instead.
func (s *Server) Freeze() { s.signal(syscall.SIGSTOP) }

// Thaw ends Freeze.
func (s *Server) Thaw() { s.signal(syscall.SIGCONT) }

func (s *Server) signal(signal os.Signal) {
	if s.process != nil {
		_ = s.process.Signal(signal) // it may have exited already
	}
}

// whileStopped calls f while the server is stopped, and starts the server again if it was running.
func (s *Server) whileStopped(f func()) {
	if s.process == nil {
		f()
		return
	}
	s.Stop()
	f()
	s.Start()
}

// copyFiles returns a new directory with the server's files.
func (s *Server) copyFiles(t *testing.T) string {
	t.Helper()
	dir := sharedDir(t)
	s.whileStopped(func() { run(t, exec.Command("cp", "-a", s.Dir+"/.", dir)) })
	return dir
}

// Backup copies the server's files, and returns a function that replaces the files with that copy.
// Both restart a running server.
func (s *Server) Backup(t *testing.T) (restore func()) {
	t.Helper()
	backup := s.copyFiles(t)
	return func() {
		t.Helper()
		s.whileStopped(func() {
			run(t, exec.Command("find", s.Dir, "-mindepth", "1", "-delete"))
			run(t, exec.Command("cp", "-a", backup+"/.", s.Dir))
		})
	}
}

// Copy returns a stopped server with a copy of the files, another port, and further options. It
// restarts a running server. Copy supports PostgreSQL, MySQL, MariaDB and MongoDB.
func (s *Server) Copy(t *testing.T, options ...string) *Server {
	t.Helper()
	if s.with == nil {
		t.Fatal("this kind of server cannot be copied")
	}
	return s.with(t, s.copyFiles(t), options)
}
