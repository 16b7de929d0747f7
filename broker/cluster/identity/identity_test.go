package identity

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/moldau/moldau/broker/cluster/raftmeta"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/clock/manual"
	"github.com/moldau/moldau/disk/memfs"
	"github.com/moldau/moldau/disk/vfs"
)

const (
	dirA = "/data/a"
	dirB = "/data/b"
)

func config(fsys vfs.FS, seed uint64) Config {
	return Config{
		FS: fsys, Entropy: manual.NewEntropy(seed), NodeID: 1,
		LogDirs: []string{dirA, dirB}, MetadataDir: dirA, Controller: true,
	}
}

func storeConfig(fsys vfs.FS) raftmeta.StoreConfig {
	return raftmeta.StoreConfig{FS: fsys, Clock: manual.New(), LogDir: dirA}
}

// bootstrap imitates package broker on a first start.
func bootstrap(fsys vfs.FS) func(Identity) (string, error) {
	return func(id Identity) (string, error) {
		st, err := raftmeta.Bootstrap(storeConfig(fsys), raftmeta.Peer{Node: id.NodeID, Directory: id.Metadata})
		if err != nil {
			return "", err
		}
		return id.ClusterID, st.Close()
	}
}

func started(t *testing.T) (*memfs.FS, Identity) {
	t.Helper()
	fsys := memfs.New()
	id, err := Open(config(fsys, 1), bootstrap(fsys))
	if err != nil {
		t.Fatal(err)
	}
	return fsys, id
}

func write(t *testing.T, fsys vfs.FS, name, text string) {
	t.Helper()
	f, err := fsys.Create(name)
	if err == nil {
		_, err = f.WriteAt([]byte(text), 0)
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

func noBootstrap(Identity) (string, error) { return "", errors.New("bootstrapped again") }

func TestFirstStart(t *testing.T) {
	fsys, id := started(t)
	if !id.First || len(id.Directories) != 2 || id.Directories[0].ID != id.Metadata || id.Directories[1].ID.IsZero() {
		t.Fatalf("%+v", id)
	}
	again, err := Open(config(fsys, 2), noBootstrap)
	if err != nil {
		t.Fatal(err)
	}
	if again.First || again.ClusterID != id.ClusterID || again.Metadata != id.Metadata ||
		again.Directories[0] != id.Directories[0] || again.Directories[1] != id.Directories[1] {
		t.Fatalf("%+v, was %+v", again, id)
	}
	text, err := vfs.ReadFile(fsys, dirA+"/"+PropertiesName, 1000)
	want := "version=1\ncluster.id=" + id.ClusterID + "\nnode.id=1\ndirectory.id=" + id.Metadata.String() + "\n"
	if err != nil || string(text) != want {
		t.Fatalf("%q %v", text, err)
	}
}

// Each check that rejects a start names the problem.
func TestRejections(t *testing.T) {
	other := Properties{ClusterID: "other-cluster", NodeID: 1, DirectoryID: kafka.UUID{4: 4}}
	for name, c := range map[string]struct {
		damage func(*memfs.FS, *Config)
		want   []string
	}{
		"another node": {func(_ *memfs.FS, c *Config) { c.NodeID = 2 }, []string{"node 1", "node 2", dirA}},
		"another cluster": {func(f *memfs.FS, _ *Config) {
			write(t, f, dirB+"/"+PropertiesName, string(other.Encode()))
		}, []string{"other-cluster", dirA, dirB}},
		"a copied directory": {func(f *memfs.FS, _ *Config) {
			text, _ := vfs.ReadFile(f, dirA+"/"+PropertiesName, 1000)
			write(t, f, dirB+"/"+PropertiesName, string(text))
		}, []string{"copy", dirA, dirB}},
		"kafka's metadata log": {func(f *memfs.FS, _ *Config) {
			write(t, f, dirA+"/__cluster_metadata-0/00000000000000000000.log", "x")
		}, []string{"Apache Kafka", dirA, "00000000000000000000.log"}},
		"kafka's freshly formatted directory": {func(f *memfs.FS, _ *Config) {
			write(t, f, dirB+"/bootstrap.checkpoint", "x")
		}, []string{"Apache Kafka", dirB}},
		"metadata log gone": {func(f *memfs.FS, _ *Config) {
			if err := raftmeta.Erase(f, dirA); err != nil {
				t.Fatal(err)
			}
		}, []string{"cluster quorum replace 1"}},
		"partitions without meta.properties": {func(f *memfs.FS, _ *Config) {
			if err := errors.Join(f.Remove(dirB+"/"+PropertiesName), f.MkdirAll(dirB+"/topic-0")); err != nil {
				t.Fatal(err)
			}
		}, []string{dirB + "/" + PropertiesName, "topic-0"}},
		"raft files without meta.properties": {func(f *memfs.FS, _ *Config) {
			use(t, f)
			if err := errors.Join(f.Remove(dirA+"/"+PropertiesName), f.Remove(dirB+"/"+PropertiesName)); err != nil {
				t.Fatal(err)
			}
		}, []string{dirA + "/" + PropertiesName, "metadata log"}},
	} {
		t.Run(name, func(t *testing.T) {
			fsys, _ := started(t)
			cfg := config(fsys, 3)
			c.damage(fsys, &cfg)
			_, err := Open(cfg, noBootstrap)
			if !errors.Is(err, ErrRefused) {
				t.Fatalf("not rejected: %v", err)
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%q does not name %q", err, want)
				}
			}
		})
	}
}

// A start with the wrong metadata directory reports where the metadata log is and changes nothing.
// With the suggested setting, the node has its previous identity.
func TestMisplacedMetadataLog(t *testing.T) {
	for name, dirs := range map[string][]string{
		"another order":        {dirB, dirA},
		"a new directory":      {"/data/new", dirA, dirB},
		"an empty one instead": {"/data/new", dirA},
		"without that one":     {dirB},
		"another in its place": {"/data/new", dirB},
	} {
		t.Run(name, func(t *testing.T) {
			fsys, id := started(t)
			cfg := config(fsys, 3)
			cfg.LogDirs, cfg.MetadataDir = dirs, dirs[0]
			want := "set metadata.log.dir=" + dirA + ","
			if !slices.Contains(dirs, dirA) {
				want = "if the log is elsewhere, set metadata.log.dir to its directory"
			}
			fsys.OnCall(func(c memfs.Call) error {
				t.Errorf("a rejected start changed the disk: %v", c)
				return nil
			})
			for _, err := range []error{Check(cfg), second(Open(cfg, noBootstrap))} {
				if !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), want) {
					t.Errorf("%v, want a rejection with %q", err, want)
				}
			}
			fsys.OnCall(nil)
			cfg.MetadataDir = dirA
			if again, err := Open(cfg, noBootstrap); err != nil || again.Metadata != id.Metadata || again.ClusterID != id.ClusterID {
				t.Errorf("with metadata.log.dir: %+v, was %+v: %v", again, id, err)
			}
		})
	}
}

func second(_ Identity, err error) error { return err }

// A broker-only node may become a controller, even if its first start as one is interrupted at any
// point. From then on its metadata log must exist.
func TestBrokerBecomesController(t *testing.T) {
	fsys := memfs.New()
	cfg := config(fsys, 1)
	cfg.Controller = false
	joined, err := Open(cfg, func(Identity) (string, error) { return "cluster", nil })
	if err != nil {
		t.Fatal(err)
	}
	var crashed []*memfs.FS
	fsys.OnCall(func(memfs.Call) error {
		crashed = append(crashed, fsys.CrashClone(rand.New(rand.NewPCG(uint64(len(crashed)), 1))))
		return nil
	})
	cfg.Controller = true
	if again, err := Open(cfg, noBootstrap); err != nil || again.Metadata != joined.Metadata {
		t.Fatalf("%+v, was %+v: %v", again, joined, err)
	}
	fsys.OnCall(nil)
	for i, fsys := range append(crashed, fsys) {
		cfg.FS = fsys
		if again, err := Open(cfg, noBootstrap); err != nil || again.Metadata != joined.Metadata {
			t.Errorf("after a crash at call %d of %d: %+v, was %+v: %v", i, len(crashed), again, joined, err)
		}
		if err := raftmeta.Erase(fsys, dirA); err != nil {
			t.Fatal(err)
		}
		if _, err := Open(cfg, noBootstrap); !errors.Is(err, ErrRefused) {
			t.Errorf("without its metadata log: %v", err)
		}
	}
}

// use appends a metadata record to the Raft log.
func use(t *testing.T, fsys vfs.FS) {
	t.Helper()
	st, err := raftmeta.OpenStore(storeConfig(fsys))
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(st.Log.StoreLog(&raft.Log{Index: 2, Term: 2, Type: raft.LogCommand, Data: []byte("x")}), st.Close())
	if err != nil {
		t.Fatal(err)
	}
}

// A first start that stopped before writing meta.properties starts over with a new identity.
func TestUnfinishedFirstStart(t *testing.T) {
	fsys := memfs.New()
	stop := errors.New("power loss")
	_, err := Open(config(fsys, 1), func(id Identity) (string, error) {
		_, err := bootstrap(fsys)(id)
		return "", errors.Join(err, stop)
	})
	if !errors.Is(err, stop) {
		t.Fatal(err)
	}
	id, err := Open(config(fsys, 2), bootstrap(fsys))
	if err != nil || !id.First {
		t.Fatalf("%+v %v", id, err)
	}
}

// An added directory gets an ID. An unreadable directory goes offline without affecting the others.
func TestNewDirectory(t *testing.T) {
	fsys, id := started(t)
	cfg := config(fsys, 4)
	cfg.LogDirs = append(cfg.LogDirs, "/data/c", "/data/d")
	write(t, fsys, "/data/d", "a file where a directory belongs")
	got, err := Open(cfg, noBootstrap)
	if err != nil {
		t.Fatal(err)
	}
	if got.ClusterID != id.ClusterID || got.Directories[2].ID.IsZero() || got.Directories[2].Offline != nil || got.Directories[3].Offline == nil {
		t.Fatalf("%+v", got)
	}
}

func TestDirectoryIDBeforeTheCluster(t *testing.T) {
	fsys := memfs.New()
	if err := fsys.MkdirAll(dirA); err != nil {
		t.Fatal(err)
	}
	cfg := config(fsys, 1)
	id, err := DirectoryID(cfg, dirA)
	if err != nil {
		t.Fatal(err)
	}
	again, err := DirectoryID(cfg, dirA)
	if err != nil || again != id {
		t.Fatalf("%s, was %s: %v", again, id, err)
	}
	who, err := Open(cfg, bootstrap(fsys))
	if err != nil || who.Metadata != id {
		t.Fatalf("%+v %v", who, err)
	}
}

func FuzzParseProperties(f *testing.F) {
	f.Add([]byte("#\nversion=1\nnode.id=3\ncluster.id=abc\ndirectory.id=AAAAAAAAAAAAAAAAAAAABA\n"))
	f.Fuzz(func(t *testing.T, text []byte) {
		p, err := ParseProperties(text)
		if err != nil || p.DirectoryID.IsZero() {
			return
		}
		again, err := ParseProperties(p.Encode())
		if err != nil || again != p {
			t.Fatalf("%+v read back as %+v, %v", p, again, err)
		}
	})
}

// After a first start, no directory is lost in a power loss, even if another process created it
// without a sync.
func TestDirectorySurvives(t *testing.T) {
	for seed := range uint64(50) {
		fsys := memfs.New()
		if err := fsys.MkdirAll(dirB); err != nil {
			t.Fatal(err)
		}
		id, err := Open(config(fsys, 1), bootstrap(fsys))
		if err != nil {
			t.Fatal(err)
		}
		clone := fsys.CrashClone(rand.New(rand.NewPCG(seed, 1)))
		again, err := Open(config(clone, 2), noBootstrap)
		if err != nil || again.ClusterID != id.ClusterID || again.Directories[1] != id.Directories[1] {
			t.Fatalf("seed %d: %+v, was %+v: %v", seed, again, id, err)
		}
	}
}
