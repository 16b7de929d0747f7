package mskiam

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const userAgent = "moldau"

// regionOf returns the region in the name of an MSK broker, such as b-1.shop.x1.c2.kafka.eu-west-1.amazonaws.com.
// It returns "" for a custom name.
func regionOf(host string) string {
	labels := strings.Split(strings.ToLower(host), ".")
	for i, label := range slices.Backward(labels) {
		parts := strings.Split(label, "-")
		_, err := strconv.Atoi(parts[len(parts)-1])
		if len(parts) >= 3 && err == nil && isAWSDomain(strings.Join(labels[i+1:], ".")) {
			return label
		}
	}
	return ""
}

func isAWSDomain(name string) bool {
	domains := []string{"amazonaws.com", "amazonaws.com.cn", "amazonaws.eu", "api.aws", "api.amazonwebservices.com.cn", "api.amazonwebservices.eu"}
	return slices.Contains(domains, strings.TrimPrefix(strings.TrimSuffix(name, "."), "vpce."))
}

// presign returns the signed URL of a request to connect, which is valid for 15 minutes.
func presign(ctx context.Context, keys aws.Credentials, host, region string, now time.Time) (*url.URL, error) {
	to := &url.URL{Scheme: "https", Host: host, Path: "/", RawQuery: "Action=kafka-cluster%3AConnect&X-Amz-Expires=900"}
	req := &http.Request{Method: http.MethodGet, URL: to, Header: http.Header{}}
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, keys, req, fmt.Sprintf("%x", sha256.Sum256(nil)), "kafka-cluster", region, now)
	_, to.RawQuery, _ = strings.Cut(signed, "?")
	return to, err
}

// payload returns the message of AWS_MSK_IAM.
func payload(signed *url.URL) ([]byte, error) {
	fields := map[string]string{"version": "2020_10_22", "host": signed.Host, "user-agent": userAgent}
	for name, values := range signed.Query() { //det:ok the encoder sorts the keys
		fields[strings.ToLower(name)] = values[0]
	}
	return json.Marshal(fields)
}

// token returns the token for OAUTHBEARER. The signature does not cover the user agent.
func token(signed *url.URL) string {
	return base64.RawURLEncoding.EncodeToString([]byte(signed.String() + "&User-Agent=" + userAgent))
}
