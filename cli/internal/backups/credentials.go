package backups

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// credentialSource is one place to look for credentials.
type credentialSource struct {
	credentials.Provider
	name string
	// expected tells whether the operator has set the source up, so that this failure must be reported.
	expected func(error) bool
}

// credentialChain takes the credentials of the first source that has some. Unlike the client's own chain, it
// lets requests go out anonymously only if no source was set up, as for a public bucket.
type credentialChain struct {
	sources []credentialSource
	current credentials.Provider   // guarded by the lock of credentials.Credentials
	lacking atomic.Pointer[string] // why the last request was anonymous; nil: it was signed
}

var errNoKeys = errors.New("it has no keys")

func (c *credentialChain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	c.current = nil
	c.lacking.Store(nil)
	failed, reasons := false, []string{"AWS_ACCESS_KEY_ID is not set"}
	for _, s := range c.sources {
		value, err := s.RetrieveWithCredContext(cc)
		if err == nil && value.AccessKeyID != "" {
			c.current = s.Provider
			return value, nil
		}
		if err == nil {
			err = errNoKeys
		}
		failed, reasons = failed || s.expected(err), append(reasons, fmt.Sprintf("%s: %v", s.name, err))
	}
	why := strings.Join(reasons, "; ")
	if failed {
		return credentials.Value{}, errors.New("cannot get the credentials for S3: " + why)
	}
	c.lacking.Store(&why)
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

func (c *credentialChain) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(nil)
}

func (c *credentialChain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }

// credentials follows the order of Amazon's tools. The machine's role is for Amazon's servers only.
func (o Options) credentials(endpoint *url.URL) (*credentialChain, error) {
	given := credentials.Value{
		AccessKeyID:     o.env("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: o.env("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    o.env("AWS_SESSION_TOKEN"),
		SignerType:      credentials.SignatureV4,
	}
	if (given.AccessKeyID == "") != (given.SecretAccessKey == "") {
		return nil, errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	}
	if given.AccessKeyID != "" {
		always := func(error) bool { return true }
		return &credentialChain{sources: []credentialSource{{&credentials.Static{Value: given}, "the environment", always}}}, nil
	}
	named := o.env("AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE") != ""
	sources := []credentialSource{{&credentials.FileAWSCredentials{}, "the AWS profile", func(err error) bool { return named || !noProfile(err) }}}
	hasRole := o.env("AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI") != ""
	mayAsk := hasRole || !strings.EqualFold(o.env("AWS_EC2_METADATA_DISABLED"), "true")
	if mayAsk && s3utils.IsAmazonEndpoint(*endpoint) {
		role := &credentials.IAM{Client: &http.Client{Timeout: 10 * time.Second}}
		sources = append(sources, credentialSource{role, "the role of the pod, task or instance", func(error) bool { return hasRole }})
	}
	return &credentialChain{sources: sources}, nil
}

// noProfile reports whether an error only means that this user has no default profile. The errors for a
// missing section and a missing home folder have no type.
func noProfile(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errNoKeys) ||
		strings.HasSuffix(err.Error(), "does not exist") || strings.HasSuffix(err.Error(), "is not defined")
}
