package blob

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/disk/object"
	"github.com/moldau/moldau/internal/httpclient"
	"github.com/moldau/moldau/internal/security/redact"
)

const (
	googleName = "Google Cloud Storage"
	// statusCanceled is the status of an upload that was aborted.
	statusCanceled = 499
)

var (
	errAmbiguous  = errors.New("the server responded with status 404")
	errUploadLost = fmt.Errorf("%w: the upload has expired or was aborted, and must start again", ErrRejected)
)

// googleError returns the reason and the message of an error response. The message is empty unless the
// response is from the service.
func googleError(resp *http.Response) (reason, message string) {
	var body struct {
		Error struct {
			Message string
			Errors  []struct{ Reason string }
		}
	}
	data, _ := httpclient.ReadBody(resp.Body, httpclient.DocumentBytesMax) // the status remains
	if json.Unmarshal(data, &body) != nil && resp.Header.Get("X-Guploader-Uploadid") != "" {
		body.Error.Message = string(data) // the errors of downloads are plain text
	}
	if len(body.Error.Errors) > 0 {
		reason = body.Error.Errors[0].Reason
	}
	message = body.Error.Message
	for _, secret := range []string{strings.TrimPrefix(resp.Request.Header.Get("Authorization"), "Bearer "), resp.Request.URL.Query().Get("upload_id")} {
		if secret != "" {
			message = strings.ReplaceAll(message, secret, redact.Mask)
		}
	}
	return reason, httpclient.Excerpt(message)
}

// failure converts a response.
func (g *google) failure(resp *http.Response) error {
	status, resumes := resp.StatusCode, resp.Request.URL.Query().Has("upload_id")
	if status/100 == 2 || resumes && status == http.StatusPermanentRedirect {
		return nil
	}
	reason, message := googleError(resp)
	switch {
	case status == http.StatusRequestedRangeNotSatisfiable:
		return ErrRange
	case resumes && (status == http.StatusNotFound || status == http.StatusGone || status == statusCanceled):
		return errUploadLost
	case status == http.StatusNotFound && strings.HasPrefix(message, "No such object"):
		return object.ErrNotFound
	case status == http.StatusNotFound && strings.Contains(resp.Request.URL.Path, g.objects+"/"):
		return errAmbiguous
	case status == http.StatusUnauthorized:
		return fmt.Errorf("%w by %s: %s", object.ErrCredentials, g.endpoint.Host, g.remedy)
	case message == "":
		return unexpected(resp, googleName)
	case status == http.StatusNotFound:
		return fmt.Errorf("%w: %s has no bucket %s; create it, or correct its name", object.ErrNoBucket, g.endpoint.Host, g.bucket)
	case reason == "retentionPolicyNotMet" || reason == "objectUnderActiveHold":
		return ErrRetained
	case strings.HasSuffix(reason, "Exceeded"): // a rate limit or a quota, which can have status 403
	case status == http.StatusForbidden && strings.Contains(message, "storage.objects."):
		return fmt.Errorf("%w: grant roles/storage.objectUser on the bucket (%.300s)", object.ErrDenied, message)
	case status == http.StatusForbidden || strings.HasPrefix(reason, "cloudKms") && status == http.StatusBadRequest:
		return fmt.Errorf("%w: check the grant of roles/storage.objectUser, the VM's access scopes and the bucket's encryption key (%.300s)", object.ErrDenied, message)
	case status == http.StatusBadRequest && (resumes || !strings.Contains(message, "CRC32C")):
		return fmt.Errorf("%w by %s: %.300s", ErrRejected, g.endpoint.Host, message)
	}
	return fmt.Errorf("%s responded with status %d: %.300s", g.endpoint.Host, status, message)
}

// clarify determines whether status 404 refers to the object or to the bucket, or comes from a proxy.
func (g *google) clarify(ctx context.Context, key string, failure error) error {
	if !errors.Is(failure, errAmbiguous) {
		return failure
	}
	page, err := g.Page(ctx, Query{Prefix: key, Size: 1})
	switch {
	case err != nil:
		return err
	case len(page.Objects) > 0 && page.Objects[0].Name == key, len(page.Objects) == 0 && page.Next != "":
		return failure
	}
	return object.ErrNotFound
}
