package awsconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/moldau/moldau/internal/httpclient"
)

const (
	missingRemedy = "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the machine a role"
	generalRemedy = "check the keys, the profile or the role of the process"
	ssoRemedy     = "run 'aws sso login'"
)

// remedies has the remedies for the error codes of the token services.
var remedies = map[string]string{
	"AccessDenied":          "check the role's ARN, and that its trust policy allows this identity",
	"InvalidIdentityToken":  "check that IAM has an OIDC provider for the token's issuer and audience",
	"ExpiredTokenException": "renew the token in AWS_WEB_IDENTITY_TOKEN_FILE",
	"ExpiredToken":          "renew AWS_SESSION_TOKEN, or use a role",
	"InvalidClientTokenId":  "check AWS_ACCESS_KEY_ID and AWS_SESSION_TOKEN",
	"SignatureDoesNotMatch": "check AWS_SECRET_ACCESS_KEY and this machine's clock",
	"UnauthorizedException": ssoRemedy,
	"InvalidGrantException": ssoRemedy,
}

// explain converts an error of the credential chain. It omits the servers' messages and the output of
// programs, which can contain secrets.
func explain(err error, onEC2 bool) error {
	var status int
	var response interface{ HTTPStatusCode() int }
	if errors.As(err, &response) {
		status = response.HTTPStatusCode()
	}
	var code string
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		code = e.ErrorCode()
	}
	_, throttled := retry.DefaultThrottleErrorCodes[code]
	unsent, _ := errors.AsType[*smithyhttp.RequestSendError](err)
	says := func(text string) bool { return strings.Contains(err.Error(), text) }
	result := strings.TrimSpace(fmt.Sprintf("status %d %.64s", status, code))
	switch {
	case errors.As(err, new(*processcreds.ProviderError)):
		if says("error in credential_process") || says("process timed out") { // it usually calls a token service
			return provider.Outage("the profile's credential_process failed or timed out")
		}
		return provider.Invalid("the output of credential_process is invalid", "run the profile's command to check it")
	case httpclient.TemporaryStatus(status), throttled, code == "IDPCommunicationError",
		code == "InvalidIdentityToken" && says("retrieve verification key"): // STS cannot reach the issuer
		return provider.Outage("it returned " + result)
	case says("EC2 IMDS role") && (!onEC2 || status == http.StatusNotFound):
		return provider.Missing(missingRemedy)
	case says("EC2 IMDS role") && status == http.StatusUnauthorized:
		return provider.Outage("the metadata service issued no session token (a container needs a hop limit of 2)")
	case status >= 300, code != "":
		return provider.Invalid("the token service returned "+result, cmp.Or(remedies[code], generalRemedy))
	case unsent != nil:
		return provider.Unreachable(unsent.Err, "AWS_CA_BUNDLE")
	case errors.Is(err, context.DeadlineExceeded):
		return provider.Outage("the request timed out")
	case status != 0, errors.As(err, new(*smithy.DeserializationError)), says("failed to decode"):
		return provider.Outage("its response has no valid credentials")
	case says("SSO"):
		return provider.Invalid("the profile has no valid SSO session", ssoRemedy)
	case says("unable to read file"): // the path may be a misplaced token
		return provider.Invalid("cannot read the token file", "check AWS_WEB_IDENTITY_TOKEN_FILE or the profile")
	}
	return provider.Invalid(err.Error(), generalRemedy)
}
