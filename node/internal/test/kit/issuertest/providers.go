package issuertest

import (
	"encoding/base64"
	"fmt"
	"time"
)

// Providers returns Auth0, Keycloak, Entra, Cognito, Firebase and Supabase. Cognito and Firebase
// come in two forms each.
func Providers() []*Provider {
	return []*Provider{auth0(), Keycloak(), entra(), cognito(), cognitoID(), firebase(), firebaseX509(), supabase()}
}

var thumbprint = base64.RawURLEncoding.EncodeToString

func set(keys ...Object) Object { return Object{"keys": keys} }

func auth0() *Provider {
	const issuer, api, user = "https://shop.eu.auth0.example/", "https://chat.example.com", "auth0|5f7c8ec7c33c6c004bbafe82"
	return &Provider{
		Name: "Auth0", Path: "/.well-known/jwks.json", Issuer: issuer, Audience: api, User: user,
		Set: set(
			certified(OtherRSA(), thumbprint, Object{"kid": "Zq3vN0dXh1", "use": "sig", "alg": "RS256"}),
			certified(RSA(), hexPrint, Object{"kid": "RkI5MjI5OUY5", "use": "sig", "alg": "RS256"}),
		),
		Alg: "RS256", Key: RSA(), Header: Object{"kid": "RkI5MjI5OUY5"},
		Claims: Object{
			"sub": user, "aud": []string{api, issuer + "userinfo"}, "azp": "k2Jw8sYv", "scope": "openid profile",
			"permissions": []string{"read:rooms"}, "org_id": "org_9ybsU1dN2dKfDkBi",
		},
	}
}

// Keycloak signs with PS256 here, and publishes a key for encryption too.
func Keycloak() *Provider {
	const user = "f3a1c9de-52b7-4f0e-9c61-0d8a7be24c15"
	return &Provider{
		Name: "Keycloak", Path: "/realms/shop/protocol/openid-connect/certs", Issuer: "https://id.example.com/realms/shop",
		Audience: "imroute", User: user,
		Set: set(
			certified(OtherRSA(), thumbprint, Object{"kid": "enc-Hn2", "use": "enc", "alg": "RSA-OAEP"}),
			certified(RSA(), thumbprint, Object{"kid": "sig-Qp7", "use": "sig", "alg": "PS256"}),
		),
		Alg: "PS256", Key: RSA(), Header: Object{"kid": "sig-Qp7"},
		Claims: Object{
			"sub": user, "aud": []string{"imroute", "account"}, "typ": "Bearer", "azp": "web", "nbf": 0, "preferred_username": "ann",
			"realm_access": Object{"roles": []string{"offline_access"}}, "allowed-origins": []string{"https://app.example.com"},
		},
	}
}

// entra states no alg for its keys, and names up to 200 groups.
func entra() *Provider {
	const tenant, app, user = "72b1e0c4-0d3a-4c55-8f21-6e9d1a7b3c80", "6e74172b-be56-4843-9ff4-e66a39bb12e3", "690222be-ff1a-4d56-abd1-7e4f7d38e474"
	issuer := "https://login.microsoftonline.example/" + tenant + "/v2.0"
	groups := make([]string, 200)
	for i := range groups {
		groups[i] = fmt.Sprintf("%08x-0000-4000-8000-000000000000", i)
	}
	return &Provider{
		Name: "Entra", Path: "/" + tenant + "/discovery/v2.0/keys", Issuer: issuer, Audience: app, UserClaim: "oid", User: user,
		Set: set(certified(RSA(), thumbprint, Object{"kid": "i6lGk3FZ", "use": "sig", "issuer": issuer, "cloud_instance_name": "microsoftonline.example"})),
		Alg: "RS256", Key: RSA(), Header: Object{"kid": "i6lGk3FZ"},
		Claims: Object{
			"sub": "HKZpfaHyWadeOouYlitjrI-KffTm222X5rrV3xDqfKQ", "oid": user, "tid": tenant, "aud": app, "ver": "2.0",
			"nbf": time.Now().Add(5 * time.Second).Unix(), "scp": "access_as_user", "groups": groups,
		},
	}
}

// cognito has access tokens without aud.
func cognito() *Provider {
	const pool, app, user, kid = "eu-west-1_Ex4mpl3", "3n4b5urk1ft4fl3mg5e62d9ado", "a2b5c4e4-70e1-70c3-52d8-6c1a9f3e7b10", "fgjh/lkhjlkhe+ample="
	return &Provider{
		Name: "Cognito", Path: "/" + pool + "/.well-known/jwks.json", Issuer: "https://cognito-idp.example/" + pool, Audience: app, User: user,
		Set: set(
			JWK(OtherRSA(), Object{"kid": "abcd/efghijkl+ample=", "use": "sig", "alg": "RS256"}),
			JWK(RSA(), Object{"kid": kid, "use": "sig", "alg": "RS256"}),
		),
		Alg: "RS256", Key: RSA(), Header: Object{"kid": kid},
		Claims: Object{"sub": user, "client_id": app, "token_use": "access", "cognito:groups": []string{"staff"}, "username": "ann", "version": 2},
	}
}

func cognitoID() *Provider {
	p := cognito()
	p.Name, p.Key, p.Header = "Cognito ID token", OtherRSA(), Object{"kid": "abcd/efghijkl+ample="}
	p.Claims = Object{"sub": p.User, "aud": p.Audience, "token_use": "id", "cognito:username": "ann", "email_verified": true}
	return p
}

// firebase signs for all its projects with one key set.
func firebase() *Provider {
	const project, user, kid = "shop-4f2a1", "u7Qk2mZx9bTfR4sLw1VnYc8HdE63", "1e973ee0e16f7eef4f921d50dc61d70b2efefc19"
	return &Provider{
		Name: "Firebase", Path: "/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com",
		Issuer: "https://securetoken.google.example/" + project, Audience: project, User: user,
		Set: set(JWK(RSA(), Object{"kid": kid, "use": "sig", "alg": "RS256"})),
		Alg: "RS256", Key: RSA(), Header: Object{"kid": kid},
		Claims: Object{
			"sub": user, "user_id": user, "aud": project, "auth_time": 1_700_000_000,
			"firebase": Object{"identities": Object{"email": []string{"ann@example.com"}}, "sign_in_provider": "password"},
		},
	}
}

// firebaseX509 has the address that Firebase's own guide names: certificates by kid.
func firebaseX509() *Provider {
	p := firebase()
	p.Name, p.Path = "Firebase certificates", "/robot/v1/metadata/x509/securetoken@system.gserviceaccount.com"
	p.Set = Object{p.Header["kid"].(string): PEM("CERTIFICATE", Certificate(RSA()))}
	return p
}

func supabase() *Provider {
	const user, kid = "8ccaa7af-909f-44e7-84cb-67cdccb56be6", "3a18cfe2-7226-43b0-bbb4-7c5242f2406e"
	return &Provider{
		Name: "Supabase", Path: "/auth/v1/.well-known/jwks.json", Issuer: "https://abcdefgh.supabase.example/auth/v1",
		Audience: "authenticated", User: user,
		Set: set(JWK(P256(), Object{"kid": kid, "use": "sig", "alg": "ES256", "key_ops": []string{"verify"}, "ext": true})),
		Alg: "ES256", Key: P256(), Header: Object{"kid": kid},
		Claims: Object{
			"sub": user, "aud": "authenticated", "role": "authenticated", "aal": "aal1", "is_anonymous": false, "phone": "",
			"app_metadata": Object{"provider": "email"}, "user_metadata": Object{},
		},
	}
}
