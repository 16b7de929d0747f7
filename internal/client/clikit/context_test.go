package clikit

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestContextCredentialsStayWithTheirCluster(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, _, ok := r.BasicAuth(); !ok {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	file := ContextFile{Path: filepath.Join(t.TempDir(), "contexts.json"), Current: "prod", Contexts: map[string]Context{
		"prod":  {Brokers: "127.0.0.1:1", User: "ann", Password: "word"},
		"saved": {Brokers: "127.0.0.1:1", User: "ann", Password: "word", Services: map[string]string{"registry": server.URL}},
	}}
	if err := file.Save(); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ variable, args, failure string }{
		{"", "--registry " + server.URL, ""},
		{server.URL, "--context saved", ""},
		{server.URL, "", "not sent to the address in REGISTRY"},
		{server.URL, "--context prod", "not sent to the address in REGISTRY"},
		{"", "--context saved -b 127.0.0.1:2", "cannot be used together"},
	} {
		var errs strings.Builder
		a := New(nil, io.Discard, &errs, func(name string) string {
			return map[string]string{"MOLDAU_CONTEXTS_FILE": file.Path, "REGISTRY": c.variable}[name]
		})
		flag, address := ServiceFlag{Name: "registry", Variable: "REGISTRY"}, ""
		root := &cobra.Command{Use: "moldau", RunE: func(*cobra.Command, []string) error {
			u, client, err := flag.Client(a, address, time.Minute)
			if err != nil {
				return err
			}
			resp, err := client.Get(u.String())
			if err != nil {
				return err
			}
			return resp.Body.Close()
		}}
		flag.Register(a, root, &address, "the registry")
		a.Setup(root)
		status := a.Execute(root, append([]string{"--format=table"}, strings.Fields(c.args)...))
		if (status == ExitOK) != (c.failure == "") || !strings.Contains(errs.String(), c.failure) {
			t.Errorf("REGISTRY=%s moldau %s: got status %d and %q, want %q", c.variable, c.args, status, errs.String(), c.failure)
		}
	}
}
