package peer

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/moldau/moldau/internal/testkit/ports"
)

// Postgres starts the installed PostgreSQL with wal_level=logical, without syncs, and with the user postgres, which
// has no password. The caller deletes Server.Data, a temporary directory that the server's user can reach.
func Postgres() (_ *Server, err error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin") // the pattern is valid
	if len(found) == 0 {
		return nil, errors.New("PostgreSQL is not installed in /usr/lib/postgresql")
	}
	bin := found[len(found)-1]
	addrs, err := ports.Reserve(1)
	if err != nil {
		return nil, err
	}
	data, err := os.MkdirTemp("", "moldau-bench-postgres")
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(data))
		}
	}()
	owner, err := postgresOwner(data)
	if err != nil {
		return nil, err
	}
	initdb := exec.Command(bin+"/initdb", "-D", data, "-U", "postgres", "-A", "trust", "--no-sync", "-E", "UTF8")
	initdb.Dir, initdb.SysProcAttr = data, owner
	out, err := initdb.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("initdb: %w\n%s", err, out)
	}
	host, port, _ := net.SplitHostPort(addrs[0]) // the address is valid
	return Start(Spec{Name: "postgres", Addr: addrs[0], Data: data, Attributes: owner, Command: []string{
		bin + "/postgres", "-D", data, "-h", host, "-p", port, "-k", "", "--wal_level=logical", "--fsync=off",
	}})
}

// postgresOwner gives a directory to the user postgres if the caller is root, as whom the server does not run.
func postgresOwner(dir string) (*syscall.SysProcAttr, error) {
	if os.Getuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup("postgres")
	if err != nil {
		return nil, err
	}
	uid, _ := strconv.Atoi(u.Uid) // system IDs are numeric
	gid, _ := strconv.Atoi(u.Gid)
	credential := &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return &syscall.SysProcAttr{Credential: credential}, os.Chown(dir, uid, gid)
}
