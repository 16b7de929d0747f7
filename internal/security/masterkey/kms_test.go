package masterkey

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
)

const (
	region = "eu-west-1"
	keyARN = "arn:aws:kms:" + region + ":111122223333:key/"
)

// fakeKMS implements Encrypt and Decrypt as the API reference of AWS KMS describes them. It verifies
// signatures with its own implementation of Signature Version 4, and rejects unknown fields.
type fakeKMS struct {
	url string

	mu      sync.Mutex
	alias   string // the key of alias/moldau
	token   string // the valid session token
	blobs   []blob
	failure string // the body of the next response, with the status below
	status  int
}

type blob struct {
	key     string
	plain   []byte
	context map[string]string
}

// startKMS starts a server, and limits the AWS configuration to a credentials file.
func startKMS(t *testing.T) (f *fakeKMS, setCredentials func(secret, token string)) {
	f = &fakeKMS{alias: keyARN + "one", token: "token-1"}
	server := httptest.NewServer(f)
	t.Cleanup(server.Close)
	f.url = server.URL
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	file := write(t, "")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", write(t, ""))
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	setCredentials = func(secret, token string) {
		if err := os.WriteFile(file, []byte("[default]\naws_access_key_id=AKID\naws_secret_access_key="+secret+"\naws_session_token="+token+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	setCredentials("secret", "token-1")
	return f, setCredentials
}

func (f *fakeKMS) change(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
}

func (f *fakeKMS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	if f.status != 0 {
		w.WriteHeader(f.status)
		io.WriteString(w, f.failure)
		return
	}
	out, exception := f.serve(r)
	if exception != "" {
		w.WriteHeader(http.StatusBadRequest)
		out = map[string]any{"__type": exception, "message": "x-amz-security-token:" + r.Header.Get("X-Amz-Security-Token")}
	}
	json.NewEncoder(w).Encode(out)
}

func (f *fakeKMS) serve(r *http.Request) (out map[string]any, exception string) {
	body, _ := io.ReadAll(r.Body)
	var in struct {
		KeyID                     string `json:"KeyId"`
		Plaintext, CiphertextBlob []byte
		EncryptionContext         map[string]string
	}
	decoder := json.NewDecoder(strings.NewReader(string(body)))
	decoder.DisallowUnknownFields()
	switch {
	case r.Method != http.MethodPost || r.URL.Path != "/" || r.Header.Get("Content-Type") != "application/x-amz-json-1.1":
		return nil, "UnknownOperationException"
	case r.Header.Get("X-Amz-Security-Token") != f.token:
		return nil, "ExpiredTokenException"
	case !validSignature(r, body, "secret"):
		return nil, "InvalidSignatureException"
	case decoder.Decode(&in) != nil || !strings.Contains(string(body), `"KeyId"`):
		return nil, "SerializationException"
	}
	if in.KeyID == "alias/moldau" {
		in.KeyID = f.alias
	}
	if !strings.HasPrefix(in.KeyID, keyARN) {
		return nil, "NotFoundException"
	}
	switch target := r.Header.Get("X-Amz-Target"); {
	case target == "TrentService.Encrypt" && len(in.Plaintext) >= 1 && len(in.Plaintext) <= 4096 && in.CiphertextBlob == nil:
		f.blobs = append(f.blobs, blob{in.KeyID, in.Plaintext, in.EncryptionContext})
		return map[string]any{"KeyId": in.KeyID, "CiphertextBlob": []byte{byte(len(f.blobs) - 1)}, "EncryptionAlgorithm": "SYMMETRIC_DEFAULT"}, ""
	case target != "TrentService.Decrypt" || len(in.CiphertextBlob) == 0 || in.Plaintext != nil:
		return nil, "ValidationException"
	case int(in.CiphertextBlob[0]) >= len(f.blobs) || !maps.Equal(f.blobs[in.CiphertextBlob[0]].context, in.EncryptionContext):
		return nil, "InvalidCiphertextException"
	case f.blobs[in.CiphertextBlob[0]].key != in.KeyID:
		return nil, "IncorrectKeyException"
	}
	return map[string]any{"KeyId": in.KeyID, "Plaintext": f.blobs[in.CiphertextBlob[0]].plain, "EncryptionAlgorithm": "SYMMETRIC_DEFAULT"}, ""
}

func validSignature(r *http.Request, body []byte, secret string) bool {
	m := regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=AKID/(\d{8}/` + region + `/kms/aws4_request), SignedHeaders=(\S*host\S*x-amz-date\S*x-amz-target), Signature=(\w+)$`).FindStringSubmatch(r.Header.Get("Authorization"))
	if m == nil {
		return false
	}
	r.Header.Set("Host", r.Host)
	canonical := "POST\n/\n\n"
	for name := range strings.SplitSeq(m[2], ";") {
		canonical += name + ":" + r.Header.Get(name) + "\n"
	}
	canonical += fmt.Sprintf("\n%s\n%x", m[2], sha256.Sum256(body))
	key := []byte("AWS4" + secret)
	for _, text := range append(strings.Split(m[1], "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), m[1], sha256.Sum256([]byte(canonical)))) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	return hex.EncodeToString(key) == m[3]
}

func TestKMSFollowsAnAlias(t *testing.T) {
	f, _ := startKMS(t)
	k := mustOpen(t, "awskms:///alias/moldau?region="+region+"&endpoint="+f.url)
	first, firstID := mustWrap(t, k)
	f.change(func() { f.alias = keyARN + "two" })
	second, secondID := mustWrap(t, k)
	if firstID != "awskms:"+keyARN+"one" || secondID != "awskms:"+keyARN+"two" {
		t.Errorf("ids %s and %s", firstID, secondID)
	}
	mustUnwrap(t, k, first, firstID)
	mustUnwrap(t, mustOpen(t, "awskms:///"+keyARN+"two?endpoint="+f.url), second, secondID) // the ARN has the region
	mustUnwrap(t, k, second, strings.Replace(secondID, region, "us-east-1", 1))             // a replica of a multi-Region key

	_, err := k.Unwrap(t.Context(), first, secondID)
	requireError(t, err, "IncorrectKeyException", false)
	_, _, err = mustOpen(t, "awskms://alias/typo?region="+region+"&endpoint="+f.url).Wrap(t.Context(), ringKey())
	requireError(t, err, "check the key and the region", false)
	_, _, err = mustOpen(t, "awskms:///alias/moldau?endpoint="+f.url).Wrap(t.Context(), ringKey())
	requireError(t, err, "add region=NAME", false)
}

func TestKMSCredentialsExpire(t *testing.T) {
	f, setCredentials := startKMS(t)
	k := mustOpen(t, "awskms:///alias/moldau?region="+region+"&endpoint="+f.url)
	wrapped, id := mustWrap(t, k)
	f.change(func() { f.token = "token-2" })
	_, err := k.Unwrap(t.Context(), wrapped, id)
	requireError(t, err, "the session token has expired", false)
	setCredentials("wrong", "token-2")
	_, err = k.Unwrap(t.Context(), wrapped, id)
	if requireError(t, err, "check AWS_SECRET_ACCESS_KEY", false); strings.Contains(err.Error(), "token-2") {
		t.Errorf("the error quotes the session token: %v", err)
	}
	setCredentials("secret", "token-2")
	mustUnwrap(t, k, wrapped, id)
}

func TestKMSErrors(t *testing.T) {
	f, _ := startKMS(t)
	k := mustOpen(t, "awskms:///alias/moldau?region="+region+"&endpoint="+f.url)
	for _, c := range []struct {
		status     int
		body, want string
		temporary  bool
	}{
		{400, `{"__type":"ThrottlingException","message":"Rate exceeded"}`, "Rate exceeded", true},
		{500, `{"__type":"KMSInternalException"}`, "KMSInternalException", true},
		{500, `{"__type":"KeyUnavailableException"}`, "KeyUnavailableException", true},
		{503, `{"__type":"DependencyTimeoutException"}`, "DependencyTimeoutException", true},
		{502, `<html>Bad Gateway</html>`, "status 502", true},
		{400, `{"__type":"com.amazon.coral.service#AccessDeniedException","Message":"no"}`, "grant kms:Encrypt", false},
		{400, `{"__type":"UnrecognizedClientException"}`, "check AWS_ACCESS_KEY_ID", false},
		{400, `{"__type":"DisabledException"}`, "enable the key", false},
		{400, `{"__type":"KMSInvalidStateException"}`, "cancel its deletion", false},
		{400, `{"__type":"InvalidKeyUsageException"}`, "symmetric key", false},
		{200, `<html>Welcome</html>`, "is not from AWS KMS", false},
	} {
		f.change(func() { f.status, f.failure = c.status, c.body })
		_, _, err := k.Wrap(t.Context(), ringKey())
		requireError(t, err, c.want, c.temporary)
	}
}

// The body of a request holds the ring key in plaintext.
func TestKMSRequestStaysOnItsServer(t *testing.T) {
	startKMS(t)
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("another server received the ring key")
	}))
	defer other.Close()
	server := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer server.Close()
	_, _, err := mustOpen(t, "awskms:///alias/moldau?region="+region+"&endpoint="+server.URL).Wrap(t.Context(), ringKey())
	requireError(t, err, "status 307", true)
}
