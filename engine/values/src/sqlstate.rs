//! The SQLSTATE codes that Sextant raises, named as in PostgreSQL's Appendix A.

macro_rules! codes {
    ($($name:ident = $code:literal, $what:literal;)*) => {
        $(#[doc = concat!("`", $code, "`: ", $what, ".")] pub const $name: &str = $code;)*
    };
}

codes! {
    FEATURE_NOT_SUPPORTED = "0A000", "this is not implemented";
    CARDINALITY_VIOLATION = "21000", "a scalar subquery returned more than one row";
    STRING_TOO_LONG = "22001", "a string does not fit varchar(n) or char(n)";
    NUMERIC_OUT_OF_RANGE = "22003", "a number does not fit its type";
    DATETIME_OVERFLOW = "22008", "a date or time field is out of range";
    INVALID_DATETIME = "22007", "invalid date or time syntax";
    DIVISION_BY_ZERO = "22012", "division by zero";
    INVALID_ESCAPE = "22025", "a LIKE pattern ends with its escape character";
    INVALID_PARAMETER_VALUE = "22023", "a parameter's value is not allowed";
    CHARACTER_NOT_IN_REPERTOIRE = "22021", "an invalid UTF-8 byte sequence";
    INVALID_TEXT = "22P02", "invalid text input for a type";
    INVALID_BINARY = "22P03", "invalid binary input for a type";
    BAD_COPY_FORMAT = "22P04", "a COPY line that does not fit the table or the format";
    INVALID_ROW_COUNT_IN_LIMIT = "2201W", "a negative LIMIT";
    INVALID_ROW_COUNT_IN_OFFSET = "2201X", "a negative OFFSET";
    SEQUENCE_LIMIT = "2200H", "a sequence has no more values";
    INVALID_REGULAR_EXPRESSION = "2201B", "a regular expression that cannot be compiled";
    NOT_NULL_VIOLATION = "23502", "NULL in a NOT NULL column";
    FOREIGN_KEY_VIOLATION = "23503", "a foreign key constraint is violated";
    UNIQUE_VIOLATION = "23505", "a duplicate key violates a unique constraint";
    EXCLUSION_VIOLATION = "23P01", "an exclusion constraint is violated";
    CHECK_VIOLATION = "23514", "a row that a CHECK constraint forbids";
    CHECK_OPTION_VIOLATION = "44000", "a row violates a view's WITH CHECK OPTION";
    ACTIVE_TRANSACTION = "25001", "not possible inside a transaction block";
    READ_ONLY_TRANSACTION = "25006", "a write in a read-only transaction";
    IN_FAILED_TRANSACTION = "25P02", "the transaction block has failed and waits for ROLLBACK";
    NO_ACTIVE_TRANSACTION = "25P01", "there is no transaction block";
    INVALID_AUTHORIZATION = "28000", "the client is not authorized to connect";
    INVALID_TRANSACTION_END = "2D000", "the transaction cannot be ended in this context";
    INVALID_SCHEMA = "3F000", "no such schema";
    SERIALIZATION_FAILURE = "40001", "a conflict with a concurrent transaction; retry";
    DEADLOCK = "40P01", "a deadlock; retry";
    SYNTAX_ERROR = "42601", "the statement cannot be parsed";
    INSUFFICIENT_PRIVILEGE = "42501", "permission denied";
    CANNOT_COERCE = "42846", "there is no such cast";
    GROUPING_ERROR = "42803", "a column neither grouped nor aggregated";
    DATATYPE_MISMATCH = "42804", "a value of the wrong type";
    WRONG_OBJECT_TYPE = "42809", "an object of the wrong kind";
    UNDEFINED_COLUMN = "42703", "no such column";
    UNDEFINED_FUNCTION = "42883", "no such function or operator";
    UNDEFINED_TABLE = "42P01", "no such table";
    UNDEFINED_PARAMETER = "42P02", "no such parameter";
    UNDEFINED_OBJECT = "42704", "no such object, such as a type, index or setting";
    INDETERMINATE_DATATYPE = "42P18", "the type of a parameter cannot be determined";
    DUPLICATE_COLUMN = "42701", "a column named twice";
    DUPLICATE_TABLE = "42P07", "a relation of that name exists";
    DUPLICATE_FUNCTION = "42723", "a function of that name and those arguments exists";
    DUPLICATE_OBJECT = "42710", "an object of that name exists";
    INVALID_NAME = "42602", "invalid name syntax";
    INVALID_FOREIGN_KEY = "42830", "a foreign key that matches no unique key";
    INVALID_OBJECT_DEFINITION = "42P17", "an invalid object definition";
    GENERATED_ALWAYS = "428C9", "an explicit value for a GENERATED ALWAYS column";
    DUPLICATE_ALIAS = "42712", "a table named twice in FROM";
    DUPLICATE_SCHEMA = "42P06", "a schema of that name exists";
    AMBIGUOUS_COLUMN = "42702", "a column reference is ambiguous";
    AMBIGUOUS_FUNCTION = "42725", "a call that matches several functions or operators";
    INVALID_COLUMN_REFERENCE = "42P10", "an invalid column reference in ORDER BY, ON CONFLICT or COPY";
    INVALID_COLUMN_DEFINITION = "42611", "an invalid column definition";
    INVALID_TABLE_DEFINITION = "42P16", "an invalid table definition";
    INVALID_FUNCTION_DEFINITION = "42P13", "an invalid function definition";
    DEPENDENT_OBJECTS = "2BP01", "other objects depend on the object";
    OBJECT_IN_USE = "55006", "the object is in use by this session";
    OBJECT_NOT_IN_STATE = "55000", "not possible in the object's present state";
    UNSAFE_NEW_ENUM_VALUE = "55P04", "an enum value that is not committed yet";
    LOCK_NOT_AVAILABLE = "55P03", "a lock could not be acquired in time";
    QUERY_CANCELED = "57014", "cancelled";
    CANNOT_CONNECT_NOW = "57P03", "the engine is not accepting connections";
    ARRAY_SUBSCRIPT_ERROR = "2202E", "an array has no such subscript or shape";
    DATA_EXCEPTION = "22000", "an invalid value without a more specific code";
    NULL_NOT_ALLOWED = "22004", "NULL where a value is needed";
    PROGRAM_LIMIT = "54000", "an implementation limit was exceeded";
    STATEMENT_TOO_COMPLEX = "54001", "a statement nested too deep";
    TOO_MANY_COLUMNS = "54011", "more columns than a table or select list can have";
    TRIGGERED_DATA_CHANGE = "27000", "a trigger changed the row that it was called for";
    NO_DATA_FOUND = "P0002", "a query that must return a row returned none";
    TOO_MANY_ROWS = "P0003", "a query that must return one row returned several";
    RAISE_EXCEPTION = "P0001", "RAISE EXCEPTION";
    ASSERT_FAILURE = "P0004", "ASSERT";
    NO_RETURN_STATEMENT = "2F005", "a function ended without RETURN";
    CASE_NOT_FOUND = "20000", "no branch of a CASE statement matches";
    INVALID_CURSOR_STATE = "24000", "a cursor is in the wrong state for the operation";
    UNDEFINED_CURSOR = "34000", "no such cursor";
    TRIGGER_PROTOCOL_VIOLATED = "39P01", "a trigger function returned an invalid result";
    DISK_FULL = "53100", "no space on the local disk";
    IO_ERROR = "58030", "storage failed";
    INTERNAL = "XX000", "an internal error";
    DATA_CORRUPTED = "XX001", "stored data is corrupt";
}
