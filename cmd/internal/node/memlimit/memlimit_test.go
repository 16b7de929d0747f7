package memlimit

import (
	"testing"
	"testing/fstest"
)

func TestCgroupLimit(t *testing.T) {
	const groups, mount = "proc/self/cgroup", "sys/fs/cgroup/"
	for name, test := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no cgroups":         {nil, unlimited},
		"v2 container":       {map[string]string{groups: "0::/\n", mount + "memory.max": "1000\n"}, 1000},
		"v2 without a limit": {map[string]string{groups: "0::/\n", mount + "memory.max": "max\n"}, unlimited},
		"v2 limit of the parent": {map[string]string{
			groups: "0::/pod/container\n", mount + "pod/container/memory.max": "3000\n", mount + "pod/memory.max": "2000\n",
		}, 2000},
		"v2 MemoryHigh": {map[string]string{groups: "0::/\n", mount + "memory.max": "3000\n", mount + "memory.high": "2000\n"}, 2000},
		"v1 container": {map[string]string{
			groups: "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/\n", mount + "memory/memory.limit_in_bytes": "4000\n",
		}, 4000},
		"v1 without a limit": {map[string]string{groups: "4:memory:/\n", mount + "memory/memory.limit_in_bytes": "9223372036854771712\n"}, unlimited},
	} {
		root := fstest.MapFS{}
		for file, text := range test.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := min(cgroupLimit(root), unlimited); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
