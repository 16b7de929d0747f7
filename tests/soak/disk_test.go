package soak

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/moldau/moldau/internal/testkit/shell"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// mountSmallDisk creates the victim's file system. A process keeps it mounted while the node is down.
func (c *company) mountSmallDisk() {
	must(c, os.Mkdir(c.path(c.victim), 0o700))
	mount := fmt.Sprintf("%s sh -c 'mount -t tmpfs -o size=512m none %s && echo mounted && exec sleep infinity'", shell.PrivateMounts, c.victim)
	holder := c.spawn(current, "disk.log", nil, c.onHost(c.victim, mount))
	wait.True(c, waitTimeout, "the small disk", func() bool { return holder.Exited() || holder.Output() == "mounted\n" })
	if holder.Exited() {
		c.Fatalf("the soak test needs Linux with user namespaces: %s", holder.Output())
	}
	c.diskPID = holder.Pid
	c.Cleanup(func() {
		if c.Failed() {
			c.run(nil, fmt.Sprintf("cp -a '%s' %s", c.onSmallDisk("data"), c.victim))
		}
	})
}

// withSmallDisk returns a command line that sees the small disk.
func (c *company) withSmallDisk(line string) string {
	return fmt.Sprintf("nsenter --target %d --user --mount --preserve-credentials --wd %s", c.diskPID, line)
}

func (c *company) onSmallDisk(name string) string {
	return fmt.Sprintf("/proc/%d/root%s/%s", c.diskPID, c.path(c.victim), name)
}

// fillDisk takes the free space of a node's disk, as another program would, until the node rejects writes.
func (c *company) fillDisk(m *member) (free func()) {
	refusals := func() int { return strings.Count(m.process.Output(), "appends-refused") }
	before := refusals()
	ballast, err := os.Create(c.onSmallDisk("ballast"))
	must(c, err)
	defer ballast.Close()
	block := make([]byte, 1<<20)
	c.await("the full disk of "+m.name, func() error {
		_, err := ballast.Write(block)
		for err == nil {
			_, err = ballast.Write(block)
		}
		if !errors.Is(err, syscall.ENOSPC) {
			return wait.Abort(err)
		}
		return wait.Expect(refusals() > before, "the node still accepts writes")
	})
	return func() { must(c, os.Remove(ballast.Name())) }
}
