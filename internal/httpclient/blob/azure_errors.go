package blob

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/moldau/moldau/disk/object"
)

const (
	azureName = "Azure Blob Storage"
	// azureSkewMax is the difference between clocks that Shared Key authorization tolerates.
	azureSkewMax = 15 * time.Minute
)

var (
	errHierarchical = fmt.Errorf("%w: tiered storage and backups cannot use a storage account with a hierarchical namespace (Data Lake Storage); use an account without one", object.ErrDenied)
	errBlockIDs     = errors.New("the blob has blocks of another program, whose IDs have another length")
	errAzureVersion = errors.New("the server does not support a header or a parameter of the request")
)

// failure converts a response. It omits the server's message, which can quote a signature.
func (a *azure) failure(resp *http.Response) error {
	status, code := resp.StatusCode, resp.Header.Get("X-Ms-Error-Code")
	switch code {
	case "BlobNotFound":
		return object.ErrNotFound
	case "ContainerNotFound", "ContainerBeingDeleted":
		return fmt.Errorf("%w: %s has no container %s; create it, or correct its name or the account", object.ErrNoBucket, a.endpoint, a.container)
	case "AuthenticationFailed", "InvalidAuthenticationInfo", "NoAuthenticationInformation":
		return fmt.Errorf("%w: %s", object.ErrCredentials, a.remedy(resp))
	case "AuthorizationFailure", "AuthorizationSourceIPMismatch":
		return fmt.Errorf("%w: %s; the account's network rules must also admit this host", object.ErrDenied, a.remedy(resp))
	case "KeyBasedAuthenticationNotPermitted":
		return fmt.Errorf("%w: the account does not permit access keys; remove %s, and use a managed or workload identity", object.ErrCredentials, a.setting)
	case "AccountRequiresHttps", "AuthorizationProtocolMismatch":
		return fmt.Errorf("%w: use https:// in the endpoint", object.ErrDenied)
	case "AccountIsDisabled":
		return fmt.Errorf("%w: the storage account is disabled; check its subscription", object.ErrDenied)
	case "BlobArchived", "BlobBeingRehydrated":
		return fmt.Errorf("%w: the blob was archived; rehydrate it, and remove the account's lifecycle rule", object.ErrDenied)
	case "SnapshotsPresent":
		return fmt.Errorf("%w: the blob has snapshots; delete them", object.ErrDenied)
	case "BlobImmutableDueToPolicy", "BlobImmutableDueToLegalHold":
		return ErrRetained
	case "InvalidBlobOrBlock":
		return fmt.Errorf("%w: %w", ErrRejected, errBlockIDs)
	case "InvalidHeaderValue", "UnsupportedQueryParameter":
		return fmt.Errorf("%w: %w", ErrRejected, errAzureVersion)
	}
	switch {
	case status/100 == 2 && resp.Header.Get("X-Ms-Request-Id") != "":
		return nil
	case status == http.StatusRequestedRangeNotSatisfiable:
		return ErrRange
	case code == "":
		return unexpected(resp, azureName)
	case status == http.StatusForbidden && strings.HasPrefix(code, "KeyVault"):
		return fmt.Errorf("%w (%.64s): enable the account's encryption key, and give the account access to it", object.ErrDenied, code)
	case status == http.StatusForbidden && a.sas != nil:
		return fmt.Errorf("%w (%.64s): %s needs the permissions read, write, delete and list on the container", object.ErrDenied, code, a.setting)
	case status == http.StatusForbidden:
		return fmt.Errorf("%w (%.64s): grant the role Storage Blob Data Contributor on the container", object.ErrDenied, code)
	case status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests && code != "Md5Mismatch":
		return fmt.Errorf("%w by %s with status %d and %.64s", ErrRejected, a.endpoint, status, code)
	}
	return fmt.Errorf("%s responded with status %d and %.64s", a.endpoint, status, code)
}

// remedy returns the most likely remedy for rejected credentials.
func (a *azure) remedy(resp *http.Response) string {
	if expiry := a.sasExpiry(); !expiry.IsZero() && expiry.Before(time.Now()) {
		return fmt.Sprintf("%s expired at %s; replace it", a.setting, expiry.Format(time.RFC3339))
	}
	if date, err := http.ParseTime(resp.Header.Get("Date")); err == nil && a.key != nil && time.Since(date).Abs() > azureSkewMax {
		return fmt.Sprintf("this host's clock differs from the server's, which shows %s; synchronize it", date.Format(time.RFC3339))
	}
	return "check " + a.setting + " and the name of the account"
}

// sasExpiry returns the zero time unless there is a SAS that states its expiry.
func (a *azure) sasExpiry() time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if expiry, err := time.Parse(layout, a.sas.Get("se")); err == nil {
			return expiry
		}
	}
	return time.Time{}
}
