package convert

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/sdk"
)

func TestDeniedReadNamesTheSubject(t *testing.T) {
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			fmt.Fprint(w, `{"id":1}`)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"error_code":40301,"message":"denied %s"}`, r.URL.Path)
	}))
	defer registry.Close()
	c, err := New("avro", map[string]string{"schema.registry.url": registry.URL}, Options{HTTP: registry.Client()})
	if err != nil {
		t.Fatal(err)
	}
	_, err = c.Write(t.Context(), "orders", sdk.Data{Value: "tea"})
	if !strings.Contains(fmt.Sprint(err), "denied /subjects/orders-value/") {
		t.Errorf("got %v", err)
	}
}
