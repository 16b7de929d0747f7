package user

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/moldau/moldau/internal/client/clikit"
)

// A password that is typed on a terminal is not echoed.
func TestPasswordIsNotShown(t *testing.T) {
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("pseudo-terminals are not available:", err)
	}
	defer keyboard.Close()
	number, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	read := make(chan string)
	go func() {
		password, _ := promptPassword(&clikit.App{In: terminal, Err: io.Discard}, "password: ")
		read <- password
	}()
	shown := true
	for end := time.Now().Add(time.Minute); shown && time.Now().Before(end); runtime.Gosched() {
		mode, err := unix.IoctlGetTermios(int(keyboard.Fd()), unix.TCGETS)
		shown = err != nil || mode.Lflag&unix.ECHO != 0
	}
	fmt.Fprintln(keyboard, "a secret")
	if password := <-read; password != "a secret" || shown {
		t.Errorf("read %q, shown: %v", password, shown)
	}
}
