package fakemsk

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// Verify checks a client's first SASL message to a broker. The principal is "user" or "role/SESSION/EXTERNAL-ID".
func (a *Account) Verify(mechanism, host string, message []byte) (principal string, expires time.Time, err error) {
	var fields map[string]string
	if mechanism == "OAUTHBEARER" {
		host = "kafka." + Region + ".amazonaws.com"
		fields, err = tokenFields(string(message))
	} else if json.Unmarshal(message, &fields) != nil || mechanism != "AWS_MSK_IAM" || fields["version"] != "2020_10_22" {
		err = errors.New("invalid payload")
	}
	id, scope, _ := strings.Cut(fields["x-amz-credential"], "/")
	signed, _ := time.Parse("20060102T150405Z", fields["x-amz-date"])
	a.mu.Lock()
	k := a.keys[id]
	a.mu.Unlock()
	switch {
	case err != nil:
	case fields["host"] != host || fields["action"] != "kafka-cluster:Connect" || fields["user-agent"] == "" || fields["x-amz-expires"] != "900":
		err = errors.New("invalid request")
	case scope != signed.Format("20060102")+"/"+Region+"/kafka-cluster/aws4_request" || time.Since(signed).Abs() > 15*time.Minute:
		err = errors.New("invalid scope or date")
	case time.Now().After(k.expires) || fields["x-amz-security-token"] != k.token:
		err = errors.New("unknown or expired key")
	case fields["x-amz-signature"] != signature(fields, scope, k.secret):
		err = errors.New("invalid signature")
	}
	return k.principal, k.expires, err
}

func tokenFields(message string) (map[string]string, error) {
	text, err := base64.RawURLEncoding.DecodeString(strings.TrimSuffix(strings.TrimPrefix(message, "n,,\x01auth=Bearer "), "\x01\x01"))
	if err != nil {
		return nil, err
	}
	u, err := url.Parse(string(text))
	if err != nil {
		return nil, err
	}
	fields := map[string]string{"host": u.Host}
	for name, values := range u.Query() { //det:ok a copy
		fields[strings.ToLower(name)] = values[0]
	}
	return fields, nil
}

func signature(fields map[string]string, scope, secret string) string {
	var query []string
	for _, name := range []string{"Action", "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-Expires", "X-Amz-Security-Token", "X-Amz-SignedHeaders"} {
		if value, ok := fields[strings.ToLower(name)]; ok {
			query = append(query, name+"="+url.QueryEscape(value))
		}
	}
	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:%s\n\nhost\n%x", strings.Join(query, "&"), fields["host"], sha256.Sum256(nil))
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", fields["x-amz-date"], scope, sha256.Sum256(request))
	sum := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	return hex.EncodeToString(sum)
}
