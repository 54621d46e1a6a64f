no: object
