//go:build linux || darwin

package osfs_test

import (
	"bufio"
	"errors"
	"os"
	"os/exec"
	"testing"

	"github.com/moldau/moldau/disk/osfs"
	"github.com/moldau/moldau/disk/vfs"
	"github.com/moldau/moldau/internal/testkit/jvm"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// lockProgram takes a Java file lock as Kafka does, prints the result, and holds the lock until its
// input ends.
const lockProgram = `
import java.io.RandomAccessFile;
import java.nio.channels.FileLock;

public class Lock {
    public static void main(String[] args) throws Exception {
        try (RandomAccessFile file = new RandomAccessFile(args[0], "rw")) {
            FileLock lock = file.getChannel().tryLock();
            System.out.println(lock == null ? "refused" : "locked");
            System.out.flush();
            System.in.read();
        }
    }
}
`

// javaLock runs lockProgram on a file and returns its output. end stops the program.
func javaLock(t *testing.T, name string) (output string, end func()) {
	t.Helper()
	source := t.TempDir() + "/Lock.java"
	if err := os.WriteFile(source, []byte(lockProgram), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(jvm.Program(t), "-Xshare:auto", source, name)
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	cmd.Stderr = os.Stderr
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	output, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Error(err)
	}
	return output, func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	}
}

func TestLockExcludesJava(t *testing.T) {
	peer.Program(t, "javac")
	fsys, name := osfs.New(), t.TempDir()+"/.lock"
	ours, err := fsys.Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	output, end := javaLock(t, name)
	end()
	if output != "refused\n" {
		t.Errorf("Java lock while Lock is held: %q", output)
	}
	if err := ours.Close(); err != nil {
		t.Fatal(err)
	}
	output, end = javaLock(t, name)
	if output != "locked\n" {
		t.Errorf("Java after our lock: %q", output)
	}
	if _, err = fsys.Lock(name); !errors.Is(err, vfs.ErrLocked) {
		t.Errorf("Lock while the Java lock is held: %v", err)
	}
	end()
	if ours, err = fsys.Lock(name); err != nil {
		t.Fatal(err)
	}
	if err := ours.Close(); err != nil {
		t.Fatal(err)
	}
}
