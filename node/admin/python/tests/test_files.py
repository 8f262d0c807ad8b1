import hmac
import ssl
from pathlib import Path

import certifi
import pytest

from imroute import verify_webhook
from imroute._files import trusting

each_encoding = pytest.mark.parametrize(
    ("encoding", "mark"),
    [("utf-8", ""), ("utf-8", "\ufeff"), ("utf-16-le", "\ufeff"), ("utf-16-be", "\ufeff")],
)


@each_encoding
def test_secret(encoding: str, mark: str) -> None:
    signature = "t=1,v1=" + hmac.new("zwei\ngrößen".encode(), b"1.{}", "sha256").hexdigest()
    saved = f"{mark}zwei\r\ngrößen\xa0\r\n"
    for secret in (saved, saved.encode(encoding)):
        assert verify_webhook(secret, signature, b"{}", tolerance=1e12) == {}


@each_encoding
def test_joined_authorities(encoding: str, mark: str, tmp_path: Path) -> None:
    two = trusting(certifi.where()).get_ca_certs(binary_form=True)[:2]
    file = tmp_path / "ca.crt"
    text = "".join(f"{mark}# Größe\n{ssl.DER_cert_to_PEM_cert(der)}" for der in two)
    file.write_text(text, encoding, newline="\r\n")
    assert set(trusting(file).get_ca_certs(binary_form=True)) == set(two)

    file.write_text(mark, encoding)
    with pytest.raises(ssl.SSLError, match="want a file with certificates"):
        trusting(file)


def test_authority_in_openssls_trusted_form(tmp_path: Path) -> None:
    der = trusting(certifi.where()).get_ca_certs(binary_form=True)[0]
    file = tmp_path / "ca.crt"
    file.write_text(ssl.DER_cert_to_PEM_cert(der).replace("CERTIFICATE", "TRUSTED CERTIFICATE"))
    assert trusting(file).get_ca_certs(binary_form=True) == [der]


@pytest.mark.parametrize(
    ("content", "why"),
    [
        ("größe".encode("cp1252"), "is not valid UTF-8"),
        (b"\xff\xfea\0\0\xd8", "is not valid UTF-16"),
        (b"\xfe\xff\0a\0", "is not valid UTF-16"),
        ("secret".encode("utf-16-le"), "has NUL characters, as UTF-16"),
        ("secret".encode("utf-16-be"), "has NUL characters, as UTF-16"),
    ],
)
def test_invalid_text(content: bytes, why: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match=f"the webhook secret {why}"):
        verify_webhook(content, "t=1,v1=ab", b"{}")
    file = tmp_path / "ca.crt"
    file.write_bytes(content)
    with pytest.raises(ValueError, match=f"ca.crt {why}"):
        trusting(file)
