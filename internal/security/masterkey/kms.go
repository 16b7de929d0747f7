package masterkey

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/moldau/moldau/internal/httpclient/awsconfig"
)

const kmsPrefix = "awskms:"

// kms is a symmetric key in AWS KMS. Its id contains the key's ARN, which KMS's own rotation does
// not change. The AWS SDK finds the credentials and signs the requests.
type kms struct{ key, region, endpoint string }

func openKMS(u *url.URL) (provider, error) {
	query, err := options(u, "region", "endpoint")
	if err != nil {
		return nil, err
	}
	k := &kms{key: strings.TrimPrefix(u.Host+u.Path, "/"), region: query.Get("region"), endpoint: query.Get("endpoint")}
	if k.key == "" {
		return nil, errors.New("an awskms URL needs a key id, an alias or an ARN, as in awskms:///alias/moldau?region=eu-west-1")
	}
	k.region = cmp.Or(k.region, regionOf(k.key))
	return k, nil
}

// regionOf returns the region in an ARN, or "".
func regionOf(arn string) string {
	if fields := strings.Split(arn, ":"); len(fields) >= 6 && fields[0] == "arn" {
		return fields[3]
	}
	return ""
}

func (*kms) owns(id string) bool { return strings.HasPrefix(id, kmsPrefix) }

// kmsData is the body of a request or a response.
type kmsData struct {
	KeyID             string            `json:"KeyId,omitempty"`
	Plaintext         []byte            `json:",omitempty"`
	CiphertextBlob    []byte            `json:",omitempty"`
	EncryptionContext map[string]string `json:",omitempty"`
}

func (k *kms) Wrap(ctx context.Context, key []byte) ([]byte, string, error) {
	out, err := k.call(ctx, "Encrypt", kmsData{KeyID: k.key, Plaintext: key})
	return out.CiphertextBlob, kmsPrefix + out.KeyID, err
}

// Unwrap names the key that wrapped, because an alias may have moved to a newer key. In another
// region it names the configured key, which may be a replica of a multi-Region key.
func (k *kms) Unwrap(ctx context.Context, wrapped []byte, id string) ([]byte, error) {
	out, err := k.call(ctx, "Decrypt", kmsData{KeyID: strings.TrimPrefix(id, kmsPrefix), CiphertextBlob: wrapped})
	return out.Plaintext, err
}

func (k *kms) call(ctx context.Context, operation string, in kmsData) (out kmsData, err error) {
	cfg, err := awsconfig.Load(ctx, awsconfig.Options{Region: k.region})
	if err != nil {
		return out, err
	}
	if cfg.Region == "" {
		return out, errors.New("the AWS region is not set; add region=NAME to the URL")
	}
	if regionOf(in.KeyID) != cfg.Region {
		in.KeyID = k.key
	}
	in.EncryptionContext = map[string]string{"purpose": purpose}
	body, _ := json.Marshal(in) // the fields cannot fail
	header := http.Header{"Content-Type": {"application/x-amz-json-1.1"}, "X-Amz-Target": {"TrentService." + operation}}
	req, err := awsconfig.Service{ID: "KMS", Endpoint: k.endpoint}.Request(ctx, cfg, header, body)
	if err != nil {
		return out, err
	}
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, body, err := send(cfg.HTTPClient, req.WithContext(limited), "set AWS_CA_BUNDLE to its PEM file")
	switch {
	case err != nil:
		return out, err
	case resp.StatusCode != http.StatusOK:
		return out, explainKMS(resp, body, operation, in.KeyID)
	case json.Unmarshal(body, &out) != nil || out.KeyID == "":
		return out, fmt.Errorf("the response of %s is not from AWS KMS; check the endpoint", req.URL.Host)
	}
	return out, nil
}

// explainKMS converts an error response. KMS reports throttling with status 400, so the type
// decides. The result omits the messages about signatures, which quote the session token.
func explainKMS(resp *http.Response, body []byte, operation, key string) error {
	var e struct {
		Type    string `json:"__type"`
		Message string // KMS spells it both "message" and "Message"
	}
	_ = json.Unmarshal(body, &e) // the status remains
	kind, _, _ := strings.Cut(cmp.Or(e.Type, resp.Header.Get("X-Amzn-ErrorType")), ":")
	kind = kind[strings.LastIndex(kind, "#")+1:]
	remedy := ""
	switch kind {
	case "AccessDeniedException":
		remedy = "grant kms:" + operation + " on the key, and check that the key exists in this region"
	case "UnrecognizedClientException", "InvalidClientTokenId":
		remedy = "check AWS_ACCESS_KEY_ID and AWS_SESSION_TOKEN"
	case "InvalidSignatureException", "IncompleteSignatureException":
		remedy = "check AWS_SECRET_ACCESS_KEY and this machine's clock"
	case "ExpiredTokenException":
		remedy = "the session token has expired; renew it, or use a role"
	case "NotFoundException":
		remedy = "check the key and the region"
	case "DisabledException", "KMSInvalidStateException":
		remedy = "enable the key, and cancel its deletion if that is scheduled"
	case "InvalidKeyUsageException":
		remedy = "use a symmetric key with the usage ENCRYPT_DECRYPT"
	case "IncorrectKeyException", "InvalidCiphertextException":
		remedy = "another key encrypted the data; name that key"
	case "ValidationException", "InvalidArnException":
		remedy = "check the key's name"
	default: // throttling, KMS's own failures, and proxies
		return unavailable{fmt.Errorf("KMS responded to %s with status %d %.64s: %.200q", operation, resp.StatusCode, kind, e.Message)}
	}
	return fmt.Errorf("KMS rejected %s with %s: %s: %s", operation, key, kind, remedy)
}
