#!/usr/bin/env python3
"""An SMTP server (aiosmtpd) on loopback that requires TLS and a login.

    smtp_server.py VENV starttls|tls CERTIFICATE KEY

Prints its port and then each email as a line of JSON. Exits when standard input closes. The mailbox `unknown` does not
exist, and the first delivery to `later` fails with a temporary error. XOAUTH2 accepts the token `valid`.
"""
import asyncio
import base64
import email.policy
import json
import logging
import os
import ssl
import sys
import warnings

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(__file__), "../../../../../storage/archive/tests/duckdb"))
import environment


class Mailboxes:
    has_deferred = False

    async def auth_XOAUTH2(self, server, arguments):
        from aiosmtpd.smtp import AuthResult

        return AuthResult(success=base64.b64decode(arguments[1]) == b"user=stats\x01auth=Bearer valid\x01\x01", handled=False)

    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("unknown@"):
            return "550 no such mailbox"
        if address.startswith("later@") and not self.has_deferred:
            self.has_deferred = True
            return "451 come again"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        bodies = (mail.get_body([kind]) for kind in ("plain", "html"))
        text, html = (None if body is None else body.get_content() for body in bodies)
        headers = {name: str(value) for name, value in mail.items()}
        received = {"hello": session.host_name, "to": envelope.rcpt_tos, "headers": headers, "text": text, "html": html}
        print(json.dumps(received), flush=True)
        return "250 OK"


async def serve(security, certificate, key):
    from aiosmtpd.smtp import SMTP, AuthResult

    def log_in(server, session, envelope, mechanism, data):
        return AuthResult(success=(data.login, data.password) == (b"stats", b"open sesame"), handled=False)

    tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    tls.load_cert_chain(certificate, key)
    upgrade = {"tls_context": tls, "require_starttls": True} if security == "starttls" else {"auth_require_tls": False}
    mailboxes, loop = Mailboxes(), asyncio.get_running_loop()
    session = lambda: SMTP(mailboxes, hostname="localhost", authenticator=log_in, auth_required=True, **upgrade)
    server = await loop.create_server(session, "127.0.0.1", 0, ssl=tls if security == "tls" else None)
    print(server.sockets[0].getsockname()[1], flush=True)
    await loop.run_in_executor(None, sys.stdin.read)


environment.ensure(sys.argv[1], "aiosmtpd==1.4.6")
warnings.simplefilter("ignore")
logging.disable()
asyncio.run(serve(*sys.argv[2:]))
