package bootstrap

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/kafka"
	"github.com/moldau/moldau/broker/metadata/metaimage"
)

// servicePasswordBytes is the number of random bytes in a service user's password.
const servicePasswordBytes = 24

// ServiceUserName returns the user name of a service that runs alongside a node.
func ServiceUserName(service string, node int32) string {
	return fmt.Sprintf("moldau-%s-%d", service, node)
}

// isServiceUser reports whether name has the form that ServiceUserName returns, or may be a user that
// the instances of a service share.
func (us *Users) isServiceUser(name string) bool {
	service, ours := strings.CutPrefix(name, "moldau-")
	if us.Settings.ServicesSecret != "" {
		return ours
	}
	i := strings.LastIndexByte(service, '-')
	if !ours || i < 1 {
		return false
	}
	_, err := strconv.ParseUint(service[i+1:], 10, 31)
	return err == nil
}

// servicePassword returns a random password. With moldau.services.secret, all nodes derive the same
// password for a user, so the start of one instance does not lock the others out.
func (us *Users) servicePassword(name string) string {
	secret := make([]byte, servicePasswordBytes)
	if shared := us.Settings.ServicesSecret; shared != "" {
		mac := hmac.New(sha256.New, []byte(shared))
		mac.Write([]byte(name))
		copy(secret, mac.Sum(nil))
	} else {
		us.Entropy.Read(secret)
	}
	return base64.RawURLEncoding.EncodeToString(secret)
}

// CreateService sets the password of a user and creates any missing ACLs from rules, with
// the user as their principal. It is intended for services that run alongside this node. Only the
// caller learns the password.
func (us *Users) CreateService(image func() *metaimage.Image, name string, rules []acl.Rule) (password string, err error) {
	password = us.servicePassword(name)
	if err := us.setPassword(config.Credentials{User: name, Password: password}); err != nil {
		return "", fmt.Errorf("user %s: %w", name, err)
	}
	if !us.Settings.Authorize {
		return password, nil
	}
	req := kmsg.NewPtrCreateACLsRequest()
	req.Version = 3
	has := image().Rules()
	for _, r := range rules {
		r.Principal, r.Host, r.Permission = acl.User(name).String(), acl.Everything, acl.Allow
		if slices.Contains(has, r) {
			continue
		}
		c := kmsg.NewCreateACLsRequestCreation()
		c.ResourceType, c.ResourceName, c.ResourcePatternType = kmsg.ACLResourceType(r.Resource), r.Name, kmsg.ACLResourcePatternType(r.Pattern)
		c.Principal, c.Host, c.Operation, c.PermissionType = r.Principal, r.Host, kmsg.ACLOperation(r.Operation), kmsg.ACLPermissionType(r.Permission)
		req.Creations = append(req.Creations, c)
	}
	if len(req.Creations) == 0 {
		return password, nil
	}
	resp, err := us.Forward(req)
	if err != nil {
		return "", fmt.Errorf("create ACLs for user %s: %w", name, err)
	}
	for _, r := range resp.(*kmsg.CreateACLsResponse).Results {
		if code := kafka.ErrorCode(r.ErrorCode); code != kafka.ErrNone {
			return "", fmt.Errorf("create ACLs for user %s: %w", name, code)
		}
	}
	us.Synced()
	return password, nil
}
