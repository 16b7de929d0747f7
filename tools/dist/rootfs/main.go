// Command rootfs writes the file system of deploy/Containerfile's image as a tar archive:
//
//	rootfs REPOSITORY BINARY ARCHIVE
//
// It runs on Debian, and takes the shell and the root certificates from the installed packages bash-static,
// busybox-static and ca-certificates. Unlike `make dist`, it keeps working when Debian replaces a package.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/tools/dist/inventory"
	"github.com/moldau/moldau/tools/dist/layout"
)

const notice = `This image contains Moldau, which is licensed under Apache-2.0 (see LICENSE), and unmodified, statically
linked programs from Debian: Bash (GPL-3.0-or-later) and BusyBox (GPL-2.0-only), with the GNU C Library
(LGPL-2.1-or-later) and ncurses (X11). If you distribute this image, the GNU licenses require you to
provide their source code with it. https://snapshot.debian.org has the source packages:

`

func main() {
	err := errors.New("usage: rootfs REPOSITORY BINARY ARCHIVE")
	if len(os.Args) == 4 {
		err = run(os.Args[1], os.Args[2], os.Args[3])
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "rootfs:", err)
		os.Exit(1)
	}
}

func run(source, binary, archive string) error {
	list, err := output(binary, "tools", "list", "--format", "json")
	if err != nil {
		return err
	}
	var tools []struct{ Name string }
	if err := json.Unmarshal([]byte(list), &tools); err != nil {
		return fmt.Errorf("list the tools: %w", err)
	}
	var names []string
	for _, tool := range tools {
		names = append(names, tool.Name, tool.Name+".sh")
	}
	now := time.Now().Truncate(time.Second)
	version, err := os.ReadFile(source + "/cmd/internal/node/buildinfo/VERSION")
	if err != nil {
		return err
	}
	documents, err := inventory.Documents(source, binary, strings.TrimSpace(string(version)), now)
	if err != nil {
		return err
	}
	entries, err := addDebian(layout.Image(source, binary, names, documents))
	if err != nil {
		return err
	}
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	return errors.Join(layout.WriteTar(file, now, entries), file.Close())
}

// addDebian adds the files of the installed packages, and links for BusyBox's commands.
func addDebian(entries []layout.Entry) ([]layout.Entry, error) {
	sources, err := output("dpkg-query", "--show", "--showformat", "  ${source:Package} ${source:Version}, built with ${Built-Using}\n", "bash-static", "busybox-static")
	if err != nil {
		return nil, err
	}
	entries = append(entries, []layout.Entry{
		{Name: "usr/bin/bash", Mode: 0o755, From: "/bin/bash-static"},
		{Name: "usr/bin/busybox", Mode: 0o755, From: "/bin/busybox"},
		{Name: "usr/share/doc/SHELL-NOTICE", Mode: 0o644, Text: notice + sources},
		{Name: "usr/share/doc/bash.copyright", Mode: 0o644, From: "/usr/share/doc/bash-static/copyright"},
		{Name: "usr/share/doc/busybox.copyright", Mode: 0o644, From: "/usr/share/doc/busybox-static/copyright"},
	}...)
	const licenses = "usr/share/common-licenses/"
	for _, name := range []string{"etc/ssl/certs/ca-certificates.crt", licenses + "GPL-2", licenses + "GPL-3", licenses + "LGPL-2.1"} {
		entries = append(entries, layout.Entry{Name: name, Mode: 0o644, From: "/" + name})
	}
	list, err := output("/bin/busybox", "--list")
	applets := slices.DeleteFunc(strings.Fields(list), func(name string) bool {
		return slices.ContainsFunc(entries, func(e layout.Entry) bool { return e.Name == "usr/bin/"+name })
	})
	return append(entries, layout.Links("usr/bin", applets, "busybox")...), err
}

func output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", program, err)
	}
	return string(out), nil
}
