"""An error response of the supervisor, in the form of a Kubernetes Status object."""

from http import HTTPStatus


class ApiError(Exception):
    """A request that the supervisor refuses (k3s pkg/util/apierrors.go)."""

    def __init__(self, code, message):
        super().__init__(message)
        self.code, self.message = code, message

    def status(self):
        """Return the response body."""
        return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure", "message": self.message,
                "reason": HTTPStatus(self.code).phrase.replace(" ", ""), "code": self.code}
