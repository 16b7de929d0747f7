package redact

import (
	"encoding/base64"
	"net/url"
	"strings"
)

// ClientSecret masks an OAuth client secret in a provider's message, in the forms that a token
// request contains. A provider may quote the request that it rejects.
func ClientSecret(message, id, secret string) string {
	if secret == "" {
		return message
	}
	escaped := url.QueryEscape(secret)
	header := base64.StdEncoding.EncodeToString([]byte(url.QueryEscape(id) + ":" + escaped))
	return strings.NewReplacer(header, Mask, escaped, Mask, secret, Mask).Replace(message)
}
