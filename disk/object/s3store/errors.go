package s3store

import (
	"cmp"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient/blob"
)

var errNeedsMD5 = errors.New("the bucket requires Content-MD5")

// errorBytesMax is the length of an error response that is read.
const errorBytesMax = 64 << 10

// explain converts an error response. Only S3's own codes give permanent errors, because a proxy
// may respond with any status while the server behind it is down. The result omits most of the
// server's messages, which can quote the credentials.
func (c *client) explain(resp *http.Response, r request) error {
	var e struct{ Code, Message, Region string }
	_ = xml.NewDecoder(io.LimitReader(resp.Body, errorBytesMax)).Decode(&e) // the status remains
	if region := cmp.Or(resp.Header.Get("X-Amz-Bucket-Region"), e.Region); region != "" && region != c.region &&
		(resp.StatusCode == http.StatusMovedPermanently || resp.StatusCode == http.StatusBadRequest) {
		return fmt.Errorf("%w in region %s: add region=%s to the store's URL", object.ErrNoBucket, c.region, region)
	}
	switch e.Code {
	case "NoSuchKey":
		return object.ErrNotFound
	case "NoSuchBucket", "InvalidBucketName", "PermanentRedirect":
		return fmt.Errorf("%w at %s: create it, or correct its name, region or endpoint", object.ErrNoBucket, c.bucket.Host)
	case "InvalidAccessKeyId", "InvalidSecurity":
		return fmt.Errorf("%w: %s does not know the access key; check AWS_ACCESS_KEY_ID", object.ErrCredentials, c.bucket.Host)
	case "Unauthorized": // Cloudflare R2
		return fmt.Errorf("%w: check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", object.ErrCredentials)
	case "SignatureDoesNotMatch":
		return fmt.Errorf("%w: the secret does not match the access key; check AWS_SECRET_ACCESS_KEY", object.ErrCredentials)
	case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired":
		return fmt.Errorf("%w: the session token is invalid or has expired; renew it, or use a role", object.ErrCredentials)
	case "RequestTimeTooSkewed":
		return fmt.Errorf("%w: this machine's clock differs from the server's, which shows %s; synchronize it", object.ErrCredentials, resp.Header.Get("Date"))
	case "AccessDenied", "AllAccessDisabled", "AccountProblem":
		if strings.Contains(e.Message, "kms:") {
			return fmt.Errorf("%w: grant kms:GenerateDataKey and kms:Decrypt on the bucket's key", object.ErrDenied)
		}
		if r.method == http.MethodPut {
			return fmt.Errorf("%w: grant %s on the bucket; if its policy demands an encryption header, add sse=AES256, sse=aws:kms or sse-kms-key-id=KEY to the store's URL", object.ErrDenied, r.permission)
		}
		return fmt.Errorf("%w: grant %s on the bucket", object.ErrDenied, r.permission)
	case "RetentionPolicyNotMet", "ObjectUnderActiveHold", "ObjectLockedByBucketPolicy": // Google and Cloudflare
		return blob.ErrRetained
	case "KMS.DisabledException", "KMS.NotFoundException", "KMS.KMSInvalidStateException", "KMS.InvalidKeyUsageException", "KMS.AccessDeniedException":
		return fmt.Errorf("%w (%s): enable the KMS key and grant access to it, or correct sse-kms-key-id in the store's URL", object.ErrDenied, e.Code)
	case "InvalidObjectState":
		return fmt.Errorf("%w: the object was archived; restore it, and remove the bucket's lifecycle rule", object.ErrDenied)
	case "InvalidArgument":
		if strings.Contains(e.Message, "API port") { // MinIO's web console
			return c.notS3()
		}
	case "InvalidRequest", "MissingContentMD5":
		if strings.Contains(strings.ToLower(e.Message), "content-md5") {
			return errNeedsMD5
		}
	}
	if resp.StatusCode == http.StatusRequestedRangeNotSatisfiable {
		return blob.ErrRange
	}
	if e.Code == "" {
		return fmt.Errorf("%s responded with status %s", c.bucket.Host, resp.Status)
	}
	return fmt.Errorf("%s responded with status %d and %.64s: %.200q", c.bucket.Host, resp.StatusCode, e.Code, e.Message)
}

// explainConnection adds the remedy to a failure to get any response.
func (c *client) explainConnection(err error) error {
	var unverified *tls.CertificateVerificationError
	switch {
	case errors.As(err, &unverified):
		return fmt.Errorf("%w; if a private authority issued the certificate, set AWS_CA_BUNDLE to its PEM file", err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w; use http:// in the endpoint", err)
	}
	return err
}

// notS3 returns the error for a response that an S3 server would not send.
func (c *client) notS3() error {
	return fmt.Errorf("the response of %s is not from an S3 server; check the endpoint's port", c.bucket.Host)
}
