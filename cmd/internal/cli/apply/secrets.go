package apply

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/moldau/moldau/cmd/internal/cli/moving"
	"github.com/moldau/moldau/internal/client/admin"
	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/client/declare"
	"github.com/moldau/moldau/internal/client/declare/manifest"
	"github.com/moldau/moldau/internal/client/declare/resource"
)

// secrets reads secrets from the environment and from files.
type secrets struct {
	app *clikit.App
	dir string // stands in for the Secrets of Kubernetes; empty if the user has no home directory
}

// openSecrets uses a directory for each cluster by default, so that clusters do not share generated passwords.
func (s *command) openSecrets(ctx context.Context, client *admin.Client) (*secrets, error) {
	contexts, err := s.app.ReadContexts()
	if err != nil || s.secretsDir != "" || contexts.Path == "" {
		return &secrets{s.app, s.secretsDir}, err
	}
	ctx, cancel := client.Bound(ctx)
	defer cancel()
	metadata, err := kadm.NewClient(client.Kafka()).BrokerMetadata(ctx)
	if err != nil {
		return nil, admin.RequestError(err, "")
	}
	return &secrets{s.app, filepath.Join(filepath.Dir(contexts.Path), "secrets", pathElement(metadata.Cluster))}, nil
}

// pathElement returns a file name for any text.
func pathElement(name string) string {
	if strings.Trim(name, ".") == "" {
		return strings.ReplaceAll(name, ".", "%2E")
	}
	return url.PathEscape(name)
}

// missingError matches declare.ErrNoSecret.
type missingError string

func (e missingError) Error() string { return string(e) }
func (missingError) Unwrap() error   { return declare.ErrNoSecret }

func (s *secrets) read(source resource.SecretSource) (string, error) {
	variable, file := source.Env, source.File
	if ref := source.SecretKeyRef; ref != nil {
		variable = "MOLDAU_SECRET_" + strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(ref.Name+"_"+ref.Key))
		if s.dir != "" {
			file = filepath.Join(s.dir, pathElement(ref.Name), pathElement(ref.Key))
		}
	}
	var missing []string
	if variable != "" {
		if value := s.app.Getenv(variable); value != "" {
			return value, nil
		}
		missing = append(missing, "the environment variable "+variable+" is not set")
	}
	if file != "" {
		text, err := manifest.ReadText(file)
		if !errors.Is(err, fs.ErrNotExist) {
			return strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r"), err
		}
		missing = append(missing, "the file "+file+" does not exist")
	}
	return "", missingError(strings.Join(missing, ", and "))
}

func (s *secrets) writePassword(name, password string) error {
	if s.dir == "" {
		return errors.New("there is no home directory: pass --secrets-dir")
	}
	path := filepath.Join(s.dir, pathElement(name), "password")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, password)
	// The sync guarantees that the password is durable before the cluster requires it.
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	moving.Notef(s.app, "wrote the generated password of %s to %s", clikit.Printable(name), path)
	return nil
}
