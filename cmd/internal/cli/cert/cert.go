package cert

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/security/pemfile"
	"github.com/moldau/moldau/secure"
)

// Command returns the cert command.
func Command(a *clikit.App) *cobra.Command {
	return clikit.Parent("cert", "Create a certificate authority and issue TLS certificates", initCommand(a), issueCommand(a), renewCommand(a))
}

const (
	authorityFile     = "ca-key.pem" // contains the CA's private key, and is never distributed
	trustFile         = "ca.pem"     // the CA certificate that nodes and clients trust
	authorityValidity = 10 * 365 * 24 * time.Hour
	day               = 24 * time.Hour
)

func dirFlag(c *cobra.Command, dir *string) {
	c.Flags().StringVar(dir, "dir", "certs", "directory of the CA and its certificates")
}

// writeNew creates a file with the given mode. It never overwrites an existing file.
func writeNew(file string, b []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists", file)
	}
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Close())
}

func initCommand(a *clikit.App) *cobra.Command {
	var dir string
	var flags ScopeFlags
	c := &cobra.Command{
		Use: "init", Short: "Create a certificate authority (CA)", Args: cobra.NoArgs,
		Long: `Create a certificate authority (CA). With --domains or --networks, it can certify only
the hosts within them. Otherwise it can certify any site, so no browser should trust it.`,
		Example: "  moldau cert init --domains kafka.example.com --networks 10.0.0.0/24",
	}
	dirFlag(c, &dir)
	flags.Add(c)
	c.RunE = func(*cobra.Command, []string) error {
		scope, err := flags.Scope()
		if err != nil {
			return err
		}
		authority, err := scope.NewAuthority(rand.Reader, "moldau authority", time.Now(), authorityValidity)
		if err != nil {
			return err
		}
		key, err := authority.Encode()
		if err != nil {
			return err
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		if err := writeNew(filepath.Join(dir, authorityFile), key, 0o600); err != nil {
			return err
		}
		if err := writeNew(filepath.Join(dir, trustFile), authority.Certificate(), 0o644); err != nil {
			return err
		}
		a.Printlnf("%s is the CA certificate: distribute it to nodes and clients (ssl.truststore.location, --tls-ca)", filepath.Join(dir, trustFile))
		a.Printlnf("%s is the CA's private key: keep it secret", filepath.Join(dir, authorityFile))
		return nil
	}
	return c
}

func readAuthority(dir string) (*secure.Authority, error) {
	file := filepath.Join(dir, authorityFile)
	b, err := pemfile.Read(os.ReadFile, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s contains no certificate authority: create one with 'moldau cert init'", dir)
	}
	if err != nil {
		return nil, err
	}
	authority, err := secure.ReadAuthority(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return authority, nil
}

func issueCommand(a *clikit.App) *cobra.Command {
	var dir string
	var hosts []string
	var days int
	c := &cobra.Command{
		Use: "issue NAME", Short: "Issue a key and a certificate for a node or a client", Args: cobra.ExactArgs(1),
		Example: "  moldau cert issue node1 --host kafka1.example.com,10.0.0.1\n  moldau cert issue alice",
	}
	dirFlag(c, &dir)
	c.Flags().StringSliceVar(&hosts, "host", nil, "host names and IP addresses that clients use to reach the node")
	c.Flags().IntVar(&days, "days", 365, "validity period in days")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if days < 1 {
			return clikit.Usagef("invalid value \"%d\" for --days: must be at least 1", days)
		}
		if filepath.Base(args[0]) != args[0] || args[0] == "." || args[0] == ".." {
			return clikit.Usagef("invalid name %q: it is used as a file name and must not contain a slash", args[0])
		}
		if err := checkNotCA(args[0]); err != nil {
			return err
		}
		authority, err := readAuthority(dir)
		if err != nil {
			return err
		}
		err = CheckScope(authority.Scope(), hosts)
		if err != nil {
			return fmt.Errorf("%w: create another CA with 'moldau cert init --dir', and list the host there", err)
		}
		err = checkSubject(authority.Scope(), args[0], hosts)
		if err != nil {
			return err
		}
		b, err := authority.Issue(rand.Reader, args[0], hosts, time.Now(), time.Duration(days)*day)
		if err != nil {
			return err
		}
		file := filepath.Join(dir, args[0]+".pem")
		if err := writeNew(file, b, 0o600); err != nil {
			return fmt.Errorf("%w: use 'moldau cert renew %s' to replace it", err, args[0])
		}
		a.Printlnf("wrote the key and certificate to %s (ssl.keystore.location), valid for %d days", file, daysLeft(b))
		return nil
	}
	return c
}

// checkNotCA rejects names that would overwrite the CA's own files. Without its key, the CA could
// never issue another certificate.
func checkNotCA(name string) error {
	if file := strings.ToLower(filepath.Base(name)) + ".pem"; file == authorityFile || file == trustFile {
		return clikit.Usagef("%s belongs to the certificate authority: to create a new CA, run 'moldau cert init' with another --dir", file)
	}
	return nil
}

// daysLeft returns the validity of a new certificate in days. A certificate never outlives its CA.
func daysLeft(issued []byte) int {
	_, _, end, _ := secure.Issued(issued)
	return int(time.Until(end).Round(day) / day)
}

func renewCommand(a *clikit.App) *cobra.Command {
	var dir string
	var days int
	c := &cobra.Command{Use: "renew NAME", Short: "Replace a key and its certificate; nodes reload them automatically", Args: cobra.ExactArgs(1)}
	dirFlag(c, &dir)
	c.Flags().IntVar(&days, "days", 365, "validity period in days")
	c.RunE = func(_ *cobra.Command, args []string) error {
		if days < 1 {
			return clikit.Usagef("invalid value \"%d\" for --days: must be at least 1", days)
		}
		if err := checkNotCA(args[0]); err != nil {
			return err
		}
		authority, err := readAuthority(dir)
		if err != nil {
			return err
		}
		file := filepath.Join(dir, args[0]+".pem")
		old, err := os.ReadFile(file)
		if err != nil {
			return fmt.Errorf("renew %s: %w", args[0], err)
		}
		user, hosts, _, err := secure.Issued(old)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		b, err := authority.Issue(rand.Reader, user, hosts, time.Now(), time.Duration(days)*day)
		if err != nil {
			return err
		}
		if err := replaceFile(file, b); err != nil {
			return err
		}
		a.Printlnf("renewed %s, valid for %d days", file, daysLeft(b))
		return nil
	}
	return c
}

// replaceFile replaces a file atomically and preserves its owner and mode, because root often
// renews a certificate that a node reads as another user.
func replaceFile(file string, b []byte) error {
	old, err := os.Stat(file)
	if err != nil {
		return err
	}
	next := file + ".new"
	_ = os.Remove(next) // left over from an interrupted attempt
	if err := writeNew(next, b, 0o600); err != nil {
		return err
	}
	copyOwner(next, old)
	if err := os.Chmod(next, old.Mode().Perm()); err != nil {
		return err
	}
	return os.Rename(next, file)
}
