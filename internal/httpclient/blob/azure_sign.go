package blob

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// authorize adds the common headers, and the SAS or the signature of the account's key.
func (a *azure) authorize(req *http.Request) {
	req.Header.Set("X-Ms-Date", time.Now().UTC().Format(http.TimeFormat))
	if req.Header.Get("X-Ms-Version") == "" {
		req.Header.Set("X-Ms-Version", azureVersion)
	}
	switch {
	case a.sas != nil:
		req.URL.RawQuery = strings.TrimPrefix(req.URL.RawQuery+"&"+a.sas.Encode(), "&")
	case a.key != nil:
		signature := Digest(hmac.New(sha256.New, a.key), []byte(stringToSign(a.account, req)))
		req.Header.Set("Authorization", "SharedKey "+a.account+":"+base64.StdEncoding.EncodeToString(signature))
	}
}

// stringToSign returns the canonical form of a request for Shared Key authorization.
func stringToSign(account string, req *http.Request) string {
	length := ""
	if req.ContentLength > 0 {
		length = strconv.FormatInt(req.ContentLength, 10)
	}
	// The empty lines stand for standard headers that this client never sends.
	lines := []string{req.Method, "", "", length, req.Header.Get("Content-MD5"), req.Header.Get("Content-Type"), "", ""}
	lines = append(lines, req.Header.Get("If-Match"), req.Header.Get("If-None-Match"), "", "")
	for _, name := range slices.Sorted(maps.Keys(req.Header)) {
		if strings.HasPrefix(name, "X-Ms-") {
			lines = append(lines, strings.ToLower(name)+":"+req.Header.Get(name))
		}
	}
	lines = append(lines, "/"+account+req.URL.EscapedPath())
	query := req.URL.Query()
	for _, name := range slices.Sorted(maps.Keys(query)) {
		lines = append(lines, strings.ToLower(name)+":"+query.Get(name))
	}
	return strings.Join(lines, "\n")
}
