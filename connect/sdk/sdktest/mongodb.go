package sdktest

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// MongoDB starts a MongoDB server that accepts the commands for injecting faults. The variable MONGOD
// names its binary. The default is /usr/local/lib/mongodb/bin/mongod. options are further arguments of
// the server. With --replSet, the caller must initiate the replica set.
func MongoDB(t *testing.T, options ...string) *Server {
	t.Helper()
	s := stoppedMongod(t, t.TempDir(), options)
	s.Start()
	return s
}

func stoppedMongod(t *testing.T, dir string, options []string) *Server {
	t.Helper()
	const smallJournal = "--wiredTigerEngineConfigString=log=(file_max=4MB,prealloc=false)" // instead of 200 MB
	s := stoppedMongo(t, "mongod", dir, append([]string{"--dbpath", dir, "--wiredTigerCacheSizeGB", "0.25", smallJournal}, options...))
	s.with = func(t *testing.T, dir string, more []string) *Server {
		return stoppedMongod(t, dir, slices.Concat(options, more))
	}
	return s
}

// MongoRouter starts the router of a sharded cluster. configServers has the form SET/host:port.
func MongoRouter(t *testing.T, configServers string) *Server {
	t.Helper()
	s := stoppedMongo(t, "mongos", t.TempDir(), []string{"--configdb", configServers})
	s.Start()
	return s
}

func stoppedMongo(t *testing.T, name, dir string, options []string) *Server {
	t.Helper()
	daemon := need(t, filepath.Join(filepath.Dir(cmp.Or(os.Getenv("MONGOD"), "/usr/local/lib/mongodb/bin/mongod")), name))
	at := ports.Number(t)
	return stopped(t, at, dir, func() *exec.Cmd {
		return exec.Command(daemon, append([]string{
			"--port", strconv.Itoa(at), "--bind_ip", "127.0.0.1", "--nounixsocket", "--quiet",
			"--setParameter", "enableTestCommands=1", "--setParameter", "diagnosticDataCollectionEnabled=false",
		}, options...)...)
	}, os.Kill, nil)
}
