package node

import (
	"strings"
	"testing"
)

func TestRegistryURLsDoNotSplitAPassword(t *testing.T) {
	if urls, err := registryURLs("http://u:p@a:1, https://b:2"); err != nil || len(urls) != 2 {
		t.Errorf("got %q, %v", urls, err)
	}
	if urls, err := registryURLs("http://u:secret,secret@a:1"); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %q, %v", urls, err)
	}
}
