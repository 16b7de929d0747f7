package container

import (
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/broker/cluster/identity"
	"github.com/moldau/moldau/broker/config"
)

const (
	imageData   = "/var/lib/kafka/data"  // the volume that the image declares
	bitnamiData = "/bitnami/kafka/data"  // in the volume that Compose files for the Bitnami image mount
	mountsFile  = "/proc/self/mountinfo" // Linux lists the container's mounts here
)

// defaultLogDirs sets log.dirs to the image's volume if no log directory is configured. Compose
// files for the Bitnami image mount a different volume. That volume is used if it has data, or if
// it is mounted and the image's volume has no data. Adding a variable therefore never moves a node
// away from its data, or to a directory that disappears with the container.
func (c *Config) defaultLogDirs() {
	_, dir := c.get("log.dir")
	_, dirs := c.get("log.dirs")
	if dir || dirs {
		return
	}
	at := imageData
	if slices.ContainsFunc(c.Properties, func(p config.Property) bool { return strings.HasPrefix(p.File, "KAFKA_CFG_") }) {
		switch here, there := c.hasData(imageData), c.hasData(bitnamiData); {
		case here && there:
			if c.mounted(bitnamiData) {
				at = bitnamiData
			}
			c.warn("both %s and %s contain data; using %s; set KAFKA_LOG_DIRS to select the other directory", imageData, bitnamiData, at)
		case there || !here && c.mounted(bitnamiData):
			at = bitnamiData
		}
	}
	c.add("", "log.dirs", at)
}

// hasData reports whether a node has used a directory.
func (c *Config) hasData(dir string) bool {
	_, err := c.read(path.Join(dir, identity.PropertiesName))
	return err == nil
}

// mounted reports whether a directory or one of its parents is a mount point other than the root.
// The lines of the mounts file have this form:
//
//	id parent device root MOUNTPOINT options...
func (c *Config) mounted(dir string) bool {
	mounts, err := c.read(mountsFile)
	if err != nil {
		return false
	}
	for line := range strings.Lines(string(mounts)) {
		const mountPoint = 4
		fields := strings.Fields(line)
		if len(fields) > mountPoint && fields[mountPoint] != "/" && strings.HasPrefix(dir+"/", fields[mountPoint]+"/") {
			return true
		}
	}
	return false
}
