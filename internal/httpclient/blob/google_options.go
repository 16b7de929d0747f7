package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/security/identity"
	"github.com/moldau/moldau/internal/security/identity/googleid"
)

// GoogleOptions locates a bucket. The first of Token, Key, KeyFile and Anonymous that is set applies.
// Without any, the client uses the default credentials of the process.
type GoogleOptions struct {
	Bucket string
	// Endpoint is the URL that precedes /storage/v1. The default is Google's.
	Endpoint            string
	Token, Key, KeyFile Secret
	// Anonymous sends no credentials. AnonymousSetting tells users how to select it.
	Anonymous        bool
	AnonymousSetting string
}

// Google returns a bucket in Google Cloud Storage. It sends no request.
func (c *Client) Google(ctx context.Context, o GoogleOptions) (Service, error) {
	if !consistsOf(o.Bucket, "-_.") {
		return nil, errors.New(`the name of a bucket must consist of lower-case letters, digits and the characters "-_."`)
	}
	endpoint, err := parseEndpoint(cmp.Or(strings.TrimSuffix(strings.TrimRight(o.Endpoint, "/"), "/storage/v1"), "https://storage.googleapis.com"))
	if err != nil {
		return nil, err
	}
	g := &google{bucket: o.Bucket, objects: "/storage/v1/b/" + o.Bucket + "/o"}
	g.sender = sender{transport: c.http.Transport, endpoint: endpoint, explain: g.failure}
	var ofHost *identity.Tokens
	switch {
	case o.Token.Value != "":
		g.remedy = "check " + o.Token.Setting
		g.tokens = fixedToken(strings.TrimSpace(o.Token.Value))
	case o.Key.Value != "":
		g.remedy = "check " + o.Key.Setting
		g.tokens, err = googleid.Key(ctx, googleid.ScopeStorage, o.Key.Value)
	case o.KeyFile.Value != "":
		g.remedy = "check " + o.KeyFile.Setting
		ofHost, err = googleid.KeyFile(ctx, googleid.ScopeStorage, o.KeyFile.Value) // it can be the file of the default credentials
	case o.Anonymous:
		g.remedy = "remove " + o.AnonymousSetting
		g.tokens = fixedToken("")
	default:
		g.remedy = "check GOOGLE_APPLICATION_CREDENTIALS, or the service account of the workload"
		if os.Getenv("GOOGLE_APPLICATION_CREDENTIALS") != "" {
			g.alternative = "GOOGLE_APPLICATION_CREDENTIALS to another file"
		}
		c.googleOnce.Do(func() { c.google = googleid.Default(ctx, googleid.ScopeStorage) })
		ofHost = c.google
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", object.ErrCredentials, err)
	}
	if ofHost != nil {
		err = c.useHostTokens(&g.sender, ofHost, o.AnonymousSetting)
	}
	if err != nil {
		return nil, err
	}
	return g, nil
}
