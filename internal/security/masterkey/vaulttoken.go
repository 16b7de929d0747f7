package masterkey

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/moldau/moldau/internal/security/identity"
)

// vaultAuth supplies the token for requests to Vault.
type vaultAuth interface {
	// token returns the token. rejected is a token that the server has just denied, or "".
	token(ctx context.Context, rejected string) (string, error)
	renew(ctx context.Context) (Renewal, error)
}

// lease is the response to a login or a renewal.
type lease struct {
	Auth struct {
		Token    string `json:"client_token"`
		Seconds  int64  `json:"lease_duration"` // 0 if the token does not expire
		Metadata map[string]string
	}
}

func (l lease) lifetime() time.Duration { return time.Duration(l.Auth.Seconds) * time.Second }

func (s *vaultServer) renewSelf(ctx context.Context, token string) (out lease, err error) {
	err = s.do(ctx, vaultRequest{route: "auth/token/renew-self", token: token, body: struct{}{}}, &out)
	return out, err
}

// readSecret reads the file that an option names.
func readSecret(option, path string) (string, error) {
	text, err := identity.ReadFile(path)
	if err == nil && text == "" {
		err = errors.New("the file is empty")
	}
	if err != nil {
		return "", fmt.Errorf("cannot read the %s of the vault URL: %v", option, err)
	}
	return text, nil
}

// suppliedToken is a token from a file or from the environment. Without one, a proxy must add its own.
type suppliedToken struct {
	server *vaultServer
	file   string
}

func (s suppliedToken) token(context.Context, string) (token string, err error) {
	token = strings.TrimSpace(vaultEnv("TOKEN"))
	if s.file != "" {
		if token, err = readSecret("token-file", s.file); err != nil {
			return "", unavailable{err} // an agent may not have written it yet
		}
	}
	if strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", errors.New("no valid Vault token was found; set VAULT_TOKEN, or add token-file=PATH to the URL")
	}
	return token, nil
}

func (s suppliedToken) renew(ctx context.Context) (Renewal, error) {
	token, err := s.token(ctx, "")
	if token == "" {
		return Renewal{}, err
	}
	var out struct{ Data tokenInfo }
	err = s.server.do(ctx, vaultRequest{route: "auth/token/lookup-self", token: token}, &out)
	if rejection(err) != 0 { // its policy may allow only the key; if it is invalid, the use of the key fails
		return Renewal{}, nil
	}
	info := out.Data
	if err != nil || info.TTL == 0 {
		return Renewal{}, err
	}
	if info.Renewable {
		var renewed lease
		renewed, err = s.server.renewSelf(ctx, token)
		info.TTL, info.Renewable = max(info.TTL, renewed.Auth.Seconds), err == nil
	}
	if rejection(err) == http.StatusForbidden {
		err = nil // the expiry is reported instead
	}
	return info.outlook(time.Now(), s.file != ""), err
}

// tokenInfo describes a token. Its times are in seconds.
type tokenInfo struct {
	TTL         int64
	CreationTTL int64 `json:"creation_ttl"`
	Renewable   bool
	Path        string // the request that created the token
}

// outlook judges a token that has just been renewed, if that was possible.
func (i tokenInfo) outlook(now time.Time, fromFile bool) Renewal {
	left := time.Duration(i.TTL) * time.Second
	r := Renewal{Due: now.Add(left / 2)}
	extended := i.Renewable && i.TTL >= i.CreationTTL
	// Vault Agent logs in again before the last tenth of a token's life, and replaces the file.
	agent := fromFile && !strings.HasPrefix(i.Path, "auth/token/") && i.TTL > i.CreationTTL/10
	if !extended && !agent {
		r.Expires = now.Add(left)
	}
	return r
}
