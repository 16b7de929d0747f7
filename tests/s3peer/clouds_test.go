package s3peer

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/disk/object/objecttest"
	"github.com/moldau/moldau/internal/testkit/emulator"
	"github.com/moldau/moldau/internal/testkit/fakes/fakeidentity"
	"github.com/moldau/moldau/internal/testkit/node"
	"github.com/moldau/moldau/internal/testkit/peer"
)

// cloud is an emulator with the settings for it.
type cloud struct {
	*emulator.Server
	tokens        *fakeidentity.Server
	scheme, query string
	env           []string
}

func (c cloud) url(prefix string) string {
	return c.scheme + "://" + emulator.Bucket + "/" + prefix + "?" + c.query + "endpoint=" + c.Endpoint
}

func TestAzurite(t *testing.T) {
	peer.Heavy(t)
	tokens := fakeidentity.Start(t)
	c := cloud{emulator.Azurite(t), tokens, "azblob", "account=" + emulator.Account + "&", append(tokens.Env(), "AZURE_STORAGE_KEY="+emulator.Key)}
	c.run(t)
	const future = "2099-01-01T00:00:00Z"
	t.Run("connection string with a SAS", func(t *testing.T) {
		t.Setenv("AZURE_STORAGE_KEY", "")
		t.Setenv("AZURE_STORAGE_CONNECTION_STRING", "BlobEndpoint="+c.Endpoint+";SharedAccessSignature="+emulator.SAS("rwdl", future))
		contract(t, func(prefix string) string { return "azblob://lake/sas/" + prefix })
	})
	t.Run("mistakes", func(t *testing.T) {
		c.refused(t, c.url("x"), "check AZURE_STORAGE_KEY", "AZURE_STORAGE_KEY=plantedplanted00")
		c.refused(t, c.url("x"), "in Base64", "AZURE_STORAGE_KEY=planted!")
		c.refused(t, c.url("x"), "expired at 2020", "AZURE_STORAGE_SAS_TOKEN="+emulator.SAS("rwdl", "2020-01-01T00:00:00Z"))
		c.refused(t, c.url("x"), "read, write, delete and list", "AZURE_STORAGE_SAS_TOKEN=?"+emulator.SAS("rl", future))
		c.refused(t, c.url("x")+"&sv=1&sig=planted", "must not contain credentials")
		c.refused(t, strings.Replace(c.url("x"), "lake", "missing", 1), "create it")
		tokens.Fail(http.StatusNotFound)
		c.refused(t, c.url("x"), "set AZURE_STORAGE_KEY", "AZURE_STORAGE_KEY=")
	})
}

func TestFakeGCSServer(t *testing.T) {
	peer.Heavy(t)
	tokens := fakeidentity.Start(t)
	c := cloud{emulator.GCS(t, tokens.Valid), tokens, "gs", "", tokens.Env()}
	c.run(t)
	t.Run("mistakes", func(t *testing.T) {
		c.refused(t, c.url("x")+"&anonymous=true", "remove anonymous=true")
		c.refused(t, c.url("x"), "GOOGLE_APPLICATION_CREDENTIALS", "GOOGLE_APPLICATION_CREDENTIALS="+tokens.Write("wrong.json", "planted"))
		c.refused(t, strings.Replace(c.url("x"), "lake", "missing", 1), "create it")
		tokens.Fail(http.StatusNotFound)
		c.refused(t, c.url("x"), "GOOGLE_APPLICATION_CREDENTIALS")
	})
}

func contract(t *testing.T, url func(prefix string) string) {
	stores := 0
	objecttest.Run(t, func(t *testing.T) object.Store {
		stores++
		return open(t, url(fmt.Sprint("contract/", stores)))
	})
}

func (c cloud) run(t *testing.T) {
	fakeidentity.Setenv(t, c.env...)
	t.Run("contract", func(t *testing.T) { contract(t, c.url) })
	t.Run("tiering and restore and replacement", c.lifecycle)
	t.Run("several pages", func(t *testing.T) { testPages(t, open(t, c.url("pages"))) })
}

// refused checks that a node exits, and that it prints the remedy on one line and no secret.
func (c cloud) refused(t *testing.T, store, remedy string, env ...string) {
	t.Helper()
	o := withStore(store, slices.Concat(c.env, env)...)
	o.Data = t.TempDir()
	output := fmt.Sprint(node.Refused(t, o))
	lines := slices.DeleteFunc(strings.Split(output, "\n"), func(line string) bool { return !strings.Contains(line, remedy) })
	t.Log(lines)
	secrets := []string{"planted", "sig=", emulator.Key, url.QueryEscape(emulator.Key), fakeidentity.Secret}
	if len(lines) != 1 || slices.ContainsFunc(secrets, func(s string) bool { return strings.Contains(output, s) }) {
		t.Errorf("want %q once and no secret, got %s", remedy, output)
	}
}

func (c cloud) lifecycle(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), tierTimeout)
	defer cancel()
	var n *node.Node
	restart := func(prefix, data string, flags ...string) {
		t.Helper()
		if n != nil {
			if err := n.Stop(); err != nil {
				t.Fatal(err)
			}
		}
		o := withStore(c.url(prefix), c.env...)
		o.Data = data
		o.Flags = slices.Concat(o.Flags, node.SetFlags("moldau.backup.enable=true"), flags)
		n = node.Start(t, o)
	}
	await := func(input, line, want string) {
		t.Helper()
		runUntil(ctx, t, input, line+" --brokers "+n.Kafka, want)
	}
	restart("a", "")
	await("", "topic create t -c remote.storage.enable=true -c local.retention.ms=1", "created")
	await("one\ntwo\n", "produce t", "")
	await("", "topic storage t --format json", `"localStartOffset": 2`)

	c.Down.Store(true)
	c.tokens.Fail(http.StatusServiceUnavailable)
	restart("a", n.Data)
	await("three\n", "produce t", "")
	await("", "topic storage t", "unavailable")
	c.Down.Store(false)
	c.tokens.Fail(0)
	await("", "topic storage t --format json", `"localStartOffset": 3`)
	await("", "consume t -e", "one\ntwo\nthree\n")
	await("", "backup now", "stored a whole backup")
	await("", "backup list --store "+c.url("a"), "whole")

	restart("b", "", "--restore", c.url("a"))
	await("", "consume t -e", "one\ntwo\nthree\n")
	await("", "backup now", "stored a whole backup")

	restart("c", n.Data, "--set", "moldau.store.replacement.enable=true")
	await("", "store replace --execute", "stored a whole backup")
	await("", "backup verify", "intact")
}
