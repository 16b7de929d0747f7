package container

import (
	"errors"
	"strings"
	"testing"
)

// A Bitnami variable never moves a node away from its data, or to a directory that is not on a
// volume.
func TestBitnamiLogDirs(t *testing.T) {
	const (
		root    = "20 1 0:50 / / rw - overlay overlay rw\n21 20 8:1 /volumes/a/_data /var/lib/kafka/data rw - ext4 /dev/sda1 rw\n"
		bitnami = root + "22 20 8:1 /volumes/b/_data /bitnami rw - ext4 /dev/sda1 rw\n"
		here    = "/var/lib/kafka/data"
		there   = "/bitnami/kafka/data"
	)
	for name, c := range map[string]struct {
		variable, mounts string
		data             []string
		want             string
		warned           int
	}{
		"the image's volume, empty":      {"KAFKA_CFG_LOG_RETENTION_HOURS=24", root, nil, here, 0},
		"the image's volume, with data":  {"KAFKA_CFG_LOG_RETENTION_HOURS=24", root, []string{here}, here, 0},
		"Bitnami's volume, empty":        {"KAFKA_CFG_LOG_RETENTION_HOURS=24", bitnami, nil, there, 0},
		"Bitnami's volume, data outside": {"KAFKA_CFG_LOG_RETENTION_HOURS=24", bitnami, []string{here}, here, 0},
		"Bitnami's volume, with data":    {"KAFKA_CFG_LOG_RETENTION_HOURS=24", bitnami, []string{there}, there, 0},
		"data in both":                   {"KAFKA_CFG_LOG_RETENTION_HOURS=24", bitnami, []string{here, there}, there, 1},
		"data in both, one no volume":    {"KAFKA_CFG_LOG_RETENTION_HOURS=24", root, []string{here, there}, here, 1},
		"no variable of Bitnami's":       {"KAFKA_LOG_RETENTION_HOURS=24", bitnami, nil, here, 0},
		"a directory that is set":        {"KAFKA_CFG_LOG_DIRS=/a", bitnami, []string{here, there}, "/a", 0},
		"no list of mounts":              {"KAFKA_CFG_LOG_RETENTION_HOURS=24", "", nil, here, 0},
	} {
		files := map[string]string{}
		if c.mounts != "" {
			files["/proc/self/mountinfo"] = c.mounts
		}
		for _, dir := range c.data {
			files[dir+"/meta.properties"] = "version=1\n"
		}
		got, err := Load(nil, []string{c.variable}, func(file string) ([]byte, error) {
			if text, ok := files[file]; ok {
				return []byte(text), nil
			}
			return nil, errors.New("no such file")
		})
		if err != nil {
			t.Fatal(err)
		}
		if at, _ := got.get("log.dirs"); at != c.want || len(got.Warnings) != c.warned {
			t.Errorf("%s: data in %s, warned of %s; want %s", name, at, strings.Join(got.Warnings, "; "), c.want)
		}
	}
}
