// The parts of OpenSSL's libcrypto that swift-crypto lacks.
#pragma once
#include <openssl/bn.h>
#include <openssl/err.h>
#include <openssl/x509.h>
