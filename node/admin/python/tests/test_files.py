import hmac
import ssl
from pathlib import Path

import certifi
import pytest

from imroute import verify_webhook
from imroute._files import trusting

each_encoding = pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be"])
each_mark = pytest.mark.parametrize("mark", ["", "\ufeff"])


@each_encoding
@each_mark
def test_secret(encoding: str, mark: str) -> None:
    signature = "t=1,v1=" + hmac.new(b"two\nlines", b"1.{}", "sha256").hexdigest()
    saved = f"{mark}two\r\nlines\r\n".encode(encoding)
    for secret in (saved, saved.decode(errors="replace")):
        assert verify_webhook(secret, signature, b"{}", tolerance=1e12) == {}


@each_encoding
@each_mark
def test_joined_authorities(encoding: str, mark: str, tmp_path: Path) -> None:
    two = trusting(certifi.where()).get_ca_certs(binary_form=True)[:2]
    file = tmp_path / "ca.crt"
    text = "".join(mark + ssl.DER_cert_to_PEM_cert(der) for der in two)
    file.write_text(text, encoding, newline="\r\n")
    assert set(trusting(file).get_ca_certs(binary_form=True)) == set(two)

    file.write_text(mark, encoding)
    with pytest.raises(ssl.SSLError, match="want a file with certificates"):
        trusting(file)
