// Original file: proto/google/rpc/error_details.proto


export interface ErrorInfo {
  'reason'?: (string);
  'domain'?: (string);
}

export interface ErrorInfoOutput {
  'reason': (string);
  'domain': (string);
}
